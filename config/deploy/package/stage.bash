# Lays out the files of both packages below $root, and sets $version, $output and the scratch folder $work.
# build-deb and build-rpm source it with their arguments, after setting $deploy, $packer, $units and $zsh_completions.
umask 022

for program in git node npm "$packer"; do
    hash "$program" 2>/dev/null && continue
    echo "The package cannot be built, because $program is not installed. See step 1 of docs/getting-started.md." >&2
    exit 69
done

# The package carries the Node.js that builds it, for systems whose own is too old.
node "$deploy/../../src/setup/require-node.js"
node=$(node -p process.execPath)
# Both packages depend on these libraries, and on no others.
declared='^(linux-vdso|ld-linux.*|lib(atomic|c|dl|gcc_s|m|pthread|rt|stdc\+\+))\.so'
lacking=$(ldd "$node" | awk '{ sub(".*/", "", $1); print $1 }' | { grep -Ev "$declared" || true; } | sed -n 1p)
[[ $(node -p process.config.variables.icu_small) != true ]] || lacking=${lacking:-locales}
if [[ $lacking ]]; then
    echo "The package cannot carry $node, which needs other files, such as $lacking. Build it with Node.js from https://nodejs.org." >&2
    exit 69
fi

output=$(realpath "${1:-.}")
prefix=/usr/lib/nightshift
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root
app=$root$prefix

mkdir -p "$output"
install -d "$root" "$app" "$root/usr/bin"
git -C "$deploy/../.." archive HEAD .npmrc CHANGELOG.md LICENSE README.md package.json package-lock.json config docs jobs src |
    tar -x --no-same-owner --no-same-permissions -C "$app"
SOURCE_DATE_EPOCH=$(git -C "$deploy" log -1 --format=%ct)
export SOURCE_DATE_EPOCH
cd "$app"
npm ci --omit=dev --include=optional --loglevel=error >&2

rm .npmrc
install -D "$node" runtime/node
sed -i "1c #!$prefix/runtime/node" src/nightshift.js
install "$deploy/package/nightshift" "$root/usr/bin/"

# Writes standard input to a file of the package.
put() { install -D -m 644 /dev/stdin "$root/$1"; }
nightshift() { runtime/node src/nightshift.js "$@"; }

sed "s,=/opt/nightshift/src/nightshift.js,=/usr/bin/nightshift,; s,/opt/nightshift,$prefix,g" config/deploy/nightshift.service |
    put "$units/nightshift.service"
put usr/share/doc/nightshift/copyright <LICENSE
# Its licence is beside bin/ in the archives from nodejs.org, and below share/ in packages.
licence=$(grep -ls '^Node.js is licensed for use' "${node%/*/*}"/{,share/{doc,licenses}/node*/}LICENSE | head -n 1) || true
if [[ $licence ]]; then
    put usr/share/doc/nightshift/copyright.nodejs <"$licence"
else
    echo "Do not pass this package on to others: it lacks the licence of Node.js, which is not installed with $node." >&2
fi
ln -s ../../../lib/nightshift/docs "$root/usr/share/doc/nightshift/manual"
ln -s ../../../lib/nightshift/CHANGELOG.md "$root/usr/share/doc/nightshift/CHANGELOG.md"
nightshift completion bash | put usr/share/bash-completion/completions/nightshift
nightshift completion zsh | put "$zsh_completions/_nightshift"
nightshift completion fish | put usr/share/fish/vendor_completions.d/nightshift.fish

# With the version of Node.js, so that the same commit with a newer one is an upgrade.
version=$(node -p 'require(process.argv[1]).version' "$app/package.json")+$(date -ud "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S)
version+=.node$(node -p process.versions.node)
