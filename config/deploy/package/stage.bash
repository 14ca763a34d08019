# Lays out the files of both packages below $root, and sets $version, $output and the scratch folder $work.
# build-deb and build-rpm source it with their arguments, after setting $deploy, $packer, $units and $zsh_completions.
umask 022

for program in git node npm "$packer"; do
    hash "$program" 2>/dev/null && continue
    echo "The package cannot be built, because $program is not installed. See step 1 of docs/getting-started.md." >&2
    exit 69
done

output=$(realpath "${1:-.}")
commit=${2:-HEAD}
prefix=/usr/lib/nightshift
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root
app=$root$prefix

mkdir -p "$output"
install -d "$root" "$app" "$root/usr/bin"
# ls-tree leaves out what the commit does not have, so that earlier releases can be built too.
git -C "$deploy/../.." ls-tree --name-only "$commit" .npmrc LICENSE README.md package.json package-lock.json config docs jobs src |
    xargs git -C "$deploy/../.." archive "$commit" |
    tar -x --no-same-owner --no-same-permissions -C "$app"
SOURCE_DATE_EPOCH=$(git -C "$deploy" log -1 --format=%ct "$commit")
export SOURCE_DATE_EPOCH
cd "$app"
npm ci --omit=dev --include=optional --loglevel=error >&2

# This copy of Node.js is for systems whose own is too old.
node=node_modules/node-linux-$(node -p process.arch)
rm -rf .npmrc "${node:?}"/{include,share}
sed -i "1c #!$prefix/$node/bin/node" src/nightshift.js
install "$deploy/package/nightshift" "$root/usr/bin/"

# Writes standard input to a file of the package.
put() { install -D -m 644 /dev/stdin "$root/$1"; }
nightshift() { "$node/bin/node" src/nightshift.js "$@"; }

sed "s,=/opt/nightshift/src/nightshift.js,=/usr/bin/nightshift,; s,/opt/nightshift,$prefix,g" config/deploy/nightshift.service |
    put "$units/nightshift.service"
put usr/share/doc/nightshift/copyright <LICENSE
[[ ! -d docs ]] || ln -s ../../../lib/nightshift/docs "$root/usr/share/doc/nightshift/manual"
if [[ $(nightshift --help) == *completion* ]]; then
    nightshift completion bash | put usr/share/bash-completion/completions/nightshift
    nightshift completion zsh | put "$zsh_completions/_nightshift"
    nightshift completion fish | put usr/share/fish/vendor_completions.d/nightshift.fish
fi

version=$(node -p 'require(process.argv[1]).version' "$app/package.json")+$(date -ud "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S)
