#!/bin/sh
# Usage: renew-certificate.sh NAME FOLDER
# Posts a signing request to $CA_URL and installs the certificate in the response. Adapt the request to your CA.
set -eu
cd "$2"
openssl req -new -key key.pem -subj "/CN=$1" -addext "subjectAltName=DNS:$1" -out request.pem
# The header goes through a pipe, because other users can see the arguments of curl.
printf 'Authorization: Bearer %s\n' "$CA_TOKEN" |
  curl --fail --silent --show-error --header @- --data-binary @request.pem --output cert.new "$CA_URL"
openssl x509 -in cert.new -noout -enddate
if [ -e cert.pem ]; then cp -p cert.pem cert.old; fi
mv cert.new cert.pem
