#!/bin/sh
# Installs the programs that the tests need and that are missing.
#
# System packages come from apt-get, as root or through sudo. Without apt-get,
# PostgreSQL comes from Homebrew. The script names what it cannot install and
# exits with status 1. promtool and the programs from conda-forge go to
# bin/tools in the checkout.
set -eu

usage() {
	echo "usage: $0 [--check] [test | test-all | test-install | lint-new]
  test          what make test needs: PostgreSQL (the default)
  test-all      what make test-all needs
  test-install  what make test-install needs
  lint-new      what make lint-new needs: Python and npm
  --check       only name what is missing"
}

suite=test check=false
for arg; do
	case $arg in
	test | test-all | test-install | lint-new) suite=$arg ;;
	--check) check=true ;;
	-h | --help) usage && exit 0 ;;
	*) echo "unknown argument: $arg" >&2 && usage >&2 && exit 2 ;;
	esac
done

checkout=$(CDPATH='' cd "$(dirname "$0")/.." && pwd)
tools=$checkout/bin/tools
min_postgres=15
formula=postgresql@18
PATH=$PATH:$tools

# have succeeds if any of the named programs exists.
have() {
	for program; do
		if command -v "$program" >/dev/null 2>&1; then return 0; fi
	done
	return 1
}

# postgres_dirs prints the directories that internal/testkit/pgserver searches.
postgres_dirs() (
	while read -r pattern _; do
		# shellcheck disable=SC2086 # a pattern
		case $pattern in /*) printf '%s\n' $pattern ;; esac
	done <"$checkout/internal/testkit/pgserver/places.txt"
	set -- "$(command -v postgres)" "$(command -v initdb)"
	IFS=:
	for dir in $PATH; do
		set -- "$@" "$dir"/initdb-*
	done
	for program; do
		[ -e "$program" ] || continue
		path=$(readlink -f "$program" 2>/dev/null) || path=$program
		echo "${path%/*}"
	done
)

# have_postgres succeeds if a recent server is installed. It describes an older one in $too_old.
have_postgres() {
	while read -r dir; do
		[ -e "$dir/initdb" ] || continue
		version=$("$dir/postgres" --version 2>/dev/null) || continue
		version=${version#*PostgreSQL? }
		version=${version%%[!0-9]*}
		[ -n "$version" ] || continue
		if [ "$version" -ge $min_postgres ]; then
			too_old=''
			return 0
		fi
		too_old="PostgreSQL $min_postgres or later is needed, but $dir has version $version"
	done <<-EOF
		$(postgres_dirs)
	EOF
	return 1
}

# need_postgres fails if make test can use a running server. Other suites start their own.
need_postgres() {
	[ "$suite" != test ] || [ -z "${SUREHOOK_TEST_POSTGRES:-}" ]
}

find_missing_interpreters() {
	have node || apt="$apt nodejs"
	have npm || apt="$apt npm"
	python3 -c 'import venv, ensurepip' 2>/dev/null || apt="$apt python3 python3-venv"
	# Debian's packages may be older still, so an old interpreter is only named.
	if have node && ! node -e 'process.exit(Number(parseInt(process.versions.node) < 26))'; then
		echo "Node.js 26 or later is needed, but the PATH has $(node --version)." >&2
	fi
	if have python3 && ! python3 -c 'import sys; sys.exit(sys.version_info < (3, 15))'; then
		echo "Python 3.15 or later is needed, but the PATH has $(python3 --version)." >&2
	fi
}

# find_missing sets one list of package names for each way of installing.
find_missing() {
	apt='' brew='' unpack='' conda='' too_old=''
	if [ "$suite" = lint-new ]; then
		find_missing_interpreters
		return
	fi
	if need_postgres && ! have_postgres; then
		if ! have apt-get && have brew; then brew=" $formula"; else apt=' postgresql'; fi
	fi
	if [ "$suite" = test ]; then return; fi
	have git || apt="$apt git"
	have promtool || unpack=' promtool'
	if [ "$suite" = test-all ]; then
		have chromium-headless-shell chromium chromium-browser google-chrome \
			/Applications/Chromium.app/Contents/MacOS/Chromium '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome' ||
			apt="$apt chromium-headless-shell"
		have nginx /usr/sbin/nginx || apt="$apt nginx"
		have pgbouncer /usr/sbin/pgbouncer || apt="$apt pgbouncer"
		# apache2-bin has the server and its modules, and no service.
		have apache2 /usr/sbin/apache2 httpd /usr/sbin/httpd || apt="$apt apache2-bin"
		have rabbitmq-server /usr/lib/rabbitmq/bin/rabbitmq-server || apt="$apt rabbitmq-server"
		have redis-server || apt="$apt redis-server"
		# The core packages have no service or database. mariadb-install-db needs a program of the client.
		have mariadbd /usr/sbin/mariadbd || apt="$apt mariadb-server-core"
		have my_print_defaults || apt="$apt mariadb-client-core"
		have squid /usr/sbin/squid || apt="$apt squid"
		have java || apt="$apt default-jre-headless"
		have mvn || apt="$apt maven"
		have curl || apt="$apt curl"
		have jq || apt="$apt jq"
		have openssl || apt="$apt openssl"
		find_missing_interpreters
		echo '#include <stdlib.h>' | cc -E - >/dev/null 2>&1 || apt="$apt gcc libc6-dev"
		have traefik || conda="$conda traefik"
		have gh || conda="$conda gh"
	else
		have zip || apt="$apt zip"
		find_missing_interpreters
		have openssl || apt="$apt openssl"
		have pgbouncer /usr/sbin/pgbouncer || apt="$apt pgbouncer"
		have catatonit || apt="$apt catatonit"
		have ip /usr/sbin/ip || apt="$apt iproute2"
		have iptables /usr/sbin/iptables || apt="$apt iptables"
		have mmdebstrap || apt="$apt mmdebstrap debian-archive-keyring"
		# Debian 12's Podman ignores a pod's grace period and the items of a mounted Secret.
		have "$tools/conda/podman/bin/podman" || conda="$conda podman"
		have helm || conda="$conda kubernetes-helm"
		have docker-compose || conda="$conda docker-compose"
		have kube-apiserver || conda="$conda kubernetes-server"
		have etcd || conda="$conda etcd"
		for major in 16 17 18; do
			have "$tools/conda/postgresql-$major/bin/postgres" || conda="$conda postgresql=$major"
		done
		have "$tools/conda/mysql-server/bin/mysqld" || conda="$conda mysql-server"
	fi
}

fail() {
	find_missing
	{
		echo "make $suite cannot run: $1."
		[ -z "$too_old" ] || echo "$too_old."
		[ -z "$apt" ] || echo "Missing Debian packages:$apt"
		[ -z "$brew" ] || echo "Missing Homebrew packages:$brew"
		[ -z "$unpack" ] || echo "Missing program: promtool (package promtool or prometheus)"
		[ -z "$conda" ] || echo "Missing conda-forge packages:$conda"
		echo "Install them or their equivalents, or run 'go test ./...', which needs only Go."
		case $suite in
		test) echo "To use a running server, set SUREHOOK_TEST_POSTGRES=postgres://user:password@host:5432/postgres." ;;
		test-all) echo "'make test' needs only Go and PostgreSQL." ;;
		esac
	} >&2
	exit 1
}

as_root() {
	if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi
}

updated=false
update_lists() {
	if $updated; then return; fi
	as_root true 2>/dev/null || fail "installing packages needs root or sudo"
	# One unreachable source fails the update, but the others may be enough.
	as_root apt-get update -q || true
	updated=true
}

temporary='' work=''
clean_up() {
	for file in $temporary; do as_root rm -f "$file"; done
	[ -z "$work" ] || rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 1' HUP INT TERM

# write_temporary PATH MODE TEXT creates a system file that is removed on exit.
# It leaves an existing file alone.
write_temporary() {
	if [ -e "$1" ] || [ -L "$1" ]; then return; fi
	temporary="$temporary $1"
	as_root install -D -m "$2" /dev/null "$1"
	printf '%b\n' "$3" | as_root tee "$1" >/dev/null
}

# The tests start their own servers, so the packages must not create a
# PostgreSQL cluster or start a service, now or at the next boot.
install_packages() {
	update_lists
	write_temporary /usr/sbin/policy-rc.d 755 '#!/bin/sh\nexit 101'
	case $apt in *postgresql* | *pgbouncer*)
		write_temporary /etc/postgresql-common/createcluster.d/surehook.conf 644 'create_main_cluster = false' ;;
	esac
	# apt-get runs the hooks while it holds its lock, so another installation keeps its services.
	# shellcheck disable=SC2016,SC2086 # apt-get's shell expands $HOOK, and $apt is a list of names
	as_root env DEBIAN_FRONTEND=noninteractive HOOK="$checkout/scripts/disable-new-services.sh" \
		apt-get install -q -y --no-install-recommends \
		-o 'DPkg::Pre-Invoke::="$HOOK" before' -o 'DPkg::Post-Invoke::="$HOOK" after' \
		-o DPkg::Lock::Timeout=600 $apt || fail "apt-get install failed"
}

make_tools_dir() {
	mkdir -p "$tools"
	chmod a+x "$checkout/bin" # make test creates it for its owner, but the user postgres runs a server from it
	: >"$tools/go.mod" # keeps the directory out of the Go module
}

download_promtool() (
	cd "$work" || exit
	# Up to Debian 12, promtool is part of the prometheus package.
	apt-get download -q -o APT::Sandbox::User=root promtool 2>/dev/null ||
		apt-get download -q -o APT::Sandbox::User=root prometheus
)

# Installing the package would add a Prometheus service, so only unpack it.
unpack_promtool() {
	make_tools_dir
	work=$(mktemp -d "$tools/download.XXXXXX")
	download_promtool || { update_lists && download_promtool; } || fail "apt-get download failed"
	dpkg -x "$work"/*.deb "$work/files"
	mv "$work/files/usr/bin/promtool" "$tools/promtool"
}

install_from_conda() {
	have micromamba || fail "micromamba is not available"
	make_tools_dir
	for package in $conda; do
		name=$(echo "$package" | tr '=' '-')
		set -- "$package"
		[ "$package" != podman ] || set -- podman aardvark-dns # it resolves the names of containers
		rm -rf "$tools/conda/$name" # left by an interrupted run
		micromamba create -q -y -p "$tools/conda/$name" --override-channels -c conda-forge "$@" ||
			fail "micromamba failed"
		case $name in
		postgresql-* | mysql-server | podman) ;; # not on the PATH, so that only their own tests use them
		kubernetes-server) ln -sf "conda/$name/bin/kube-apiserver" "$tools/" ;;
		*) ln -sf "conda/$name/bin/${name#kubernetes-}" "$tools/" ;;
		esac
	done
}

find_missing
[ -n "$apt$brew$unpack$conda" ] || exit 0
if $check; then fail "programs are missing"; fi
# Homebrew installs versions side by side, but Debian's package may upgrade existing clusters.
[ -z "$too_old" ] || [ -n "$brew" ] || fail "PostgreSQL is too old"
[ -z "$apt$unpack" ] || have apt-get || fail "apt-get is not available"
[ -z "$too_old" ] || echo "$too_old."
echo "Installing for make $suite:$apt$brew$unpack$conda"
[ -z "$apt" ] || install_packages
[ -z "$brew" ] || brew install $formula || fail "brew install failed"
[ -z "$unpack" ] || unpack_promtool
[ -z "$conda" ] || install_from_conda
find_missing
[ -z "$apt$brew$unpack$conda" ] || fail "programs are still missing after the installation"
