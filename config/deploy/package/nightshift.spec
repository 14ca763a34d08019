# The RPM for Rocky 9 and 10 and their relatives. build-rpm stages its files, and calls rpmbuild.

# The staged files are packed as they are: no binary is stripped, and no first line is rewritten.
%global __spec_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global source_date_epoch_from_changelog 0
%global _binary_payload w3.zstdio
%global _binary_filedigest_algorithm 8

Name: nightshift
Version: %{staged_version}
Release: 1
Summary: Maintenance jobs for OpenStack clouds
License: Apache-2.0

# Otherwise, every example script in node_modules would add its interpreter.
AutoReqProv: no
Requires: ca-certificates, glibc >= 2.28, libatomic, libgcc, libstdc++, shadow-utils
# Rocky 9 has redis, and Rocky 10 has valkey.
Recommends: (valkey or redis >= 6.2)
Suggests: openssh-clients

%description
Nightshift drains and reboots hypervisors, defragments clouds, tracks patches
and installs updates. It records every step in Redis, so that a run survives
crashes and upgrades. This package includes a copy of Node.js for systems
whose own is too old.

%install
mkdir -p "%{buildroot}"
cp -a "%{staged_root}/." "%{buildroot}/"

%files
/usr/bin/nightshift
/usr/lib/nightshift
/usr/lib/systemd/system/nightshift.service
/usr/share/doc/nightshift
/usr/share/bash-completion/completions/nightshift
/usr/share/fish/vendor_completions.d/nightshift.fish
/usr/share/zsh/site-functions/_nightshift

# Both packages run the same scripts, which take dpkg's arguments. rpm passes the number of installed versions.
%pre
[ "$1" -gt 1 ] || exit 0
set -- upgrade
%include %{_sourcedir}/prerm

%posttrans
# Only now are the files of the earlier version gone.
set -- configure
%include %{_sourcedir}/postinst

%preun
[ "$1" -eq 0 ] || exit 0
set -- remove
%include %{_sourcedir}/prerm

%postun
[ "$1" -eq 0 ] || exit 0
set -- purge
%include %{_sourcedir}/postrm
