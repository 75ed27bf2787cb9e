# Bare Debian systems for the tests of this directory, which source this file. They need root,
# debootstrap, and a Debian mirror. The systems are deleted at the end, unless CARILLON_BARE names a
# directory that keeps them for the next run.
if [ "$(id -u)" -ne 0 ]; then
  exec sudo --preserve-env=CARILLON_BARE,CARILLON_COUNTS,http_proxy "$0" "$@"
fi
cd "$(dirname "$0")/../../.."
systems=${CARILLON_BARE:-$(mktemp -d /var/tmp/carillon-bare.XXXXXX)}
[ -n "${CARILLON_BARE:-}" ] || trap 'rm -rf --one-file-system "$systems"' EXIT
mkdir -p "$systems"

# make_system SUITE NAME: sets `root` to a system with only the required packages, and with the
# ordinary user `newcomer`.
make_system() {
  root=$(realpath "$systems")/$2
  [ ! -d "$root/home/newcomer" ] || return 0
  rm -rf --one-file-system "$root"
  debootstrap --variant=minbase "$1" "$root" >/dev/null
  cp /etc/resolv.conf "$root/etc/"
  echo "127.0.0.1 localhost $(uname -n)" >"$root/etc/hosts"
  echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/quick"
  inside root 'useradd --create-home newcomer'
}

# inside USER SCRIPT: runs it in the user's home in `root`. Its mounts and processes end with it.
inside() {
  local home=/home/$1
  [ "$1" != root ] || home=/root
  unshare --mount --pid --fork --kill-child sh -ec '
    mount --bind "$0" "$0"
    mount -t proc proc "$0/proc"
    mount --rbind /dev "$0/dev"
    mount --rbind /sys "$0/sys"
    exec chroot "$0" "$@"' "$root" \
    setpriv --reuid="$1" --regid="$1" --init-groups \
    env -i --chdir="$home" HOME="$home" PATH=/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 \
    http_proxy="${http_proxy:-}" no_proxy=localhost,127.0.0.1 bash -ec "$2; exit"
}

# Copies the working tree to ~newcomer/carillon in `root`. An earlier build directory stays.
copy_working_tree() {
  git -c safe.directory="$PWD" ls-files -z --cached --others --exclude-standard |
    tar --create --null --ignore-failed-read --files-from - |
    inside newcomer 'mkdir -p carillon; cd carillon
      find . -mindepth 1 -maxdepth 1 ! -name build -exec rm -r {} +
      tar --extract'
}
