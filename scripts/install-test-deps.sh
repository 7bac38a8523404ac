#!/bin/sh
# Installs the programs that the tests need and that are missing.
#
# System packages come from apt-get, as root or through sudo. Where that is not
# possible, the script names them and exits with status 1. promtool, Traefik,
# gh, Helm and Docker Compose go to bin/tools in the checkout.
set -eu

usage() {
	echo "usage: $0 [--check] [test | test-install]
  test          what make test needs (the default)
  test-install  what make test-install needs
  --check       only name what is missing"
}

suite=test check=false
for arg; do
	case $arg in
	test | test-install) suite=$arg ;;
	--check) check=true ;;
	-h | --help) usage && exit 0 ;;
	*) echo "unknown argument: $arg" >&2 && usage >&2 && exit 2 ;;
	esac
done

tools=$(CDPATH='' cd "$(dirname "$0")/.." && pwd)/bin/tools
PATH=$PATH:$tools

# have succeeds if any of the named programs exists.
have() {
	for program; do
		if command -v "$program" >/dev/null 2>&1; then return 0; fi
	done
	return 1
}

have_postgres() {
	# internal/testkit/pgserver searches the same places, and checks the version.
	have initdb /usr/lib/postgresql/*/bin/initdb /usr/pgsql-*/bin/initdb /usr/libexec/postgresql*/initdb \
		/opt/homebrew/opt/postgresql@*/bin/initdb /usr/local/opt/postgresql@*/bin/initdb /usr/local/pgsql/bin/initdb \
		/Library/PostgreSQL/*/bin/initdb /Applications/Postgres.app/*/*/*/bin/initdb /opt/local/lib/postgresql*/bin/initdb \
		/run/current-system/sw/bin/initdb /usr/local/lib/postgresql/bin/initdb /home/linuxbrew/.linuxbrew/opt/*sql*/bin/initdb
}

# find_missing sets one list of package names for each way of installing.
find_missing() {
	apt='' unpack='' conda=''
	have_postgres || apt="$apt postgresql"
	have chromium-headless-shell chromium chromium-browser google-chrome || apt="$apt chromium-headless-shell"
	have git || apt="$apt git"
	have nginx /usr/sbin/nginx || apt="$apt nginx"
	if [ "$suite" = test ]; then
		have pgbouncer /usr/sbin/pgbouncer || apt="$apt pgbouncer"
		# apache2-bin has the server and its modules, and no service.
		have apache2 /usr/sbin/apache2 || apt="$apt apache2-bin"
		have rabbitmq-server /usr/lib/rabbitmq/bin/rabbitmq-server || apt="$apt rabbitmq-server"
		have redis-server || apt="$apt redis-server"
		have java || apt="$apt default-jre-headless"
		have mvn || apt="$apt maven"
		have curl || apt="$apt curl"
		have openssl || apt="$apt openssl"
		have node || apt="$apt nodejs"
		have npm || apt="$apt npm"
		python3 -c 'import venv, ensurepip' 2>/dev/null || apt="$apt python3 python3-venv"
		echo '#include <stdlib.h>' | cc -E - >/dev/null 2>&1 || apt="$apt gcc libc6-dev"
		have promtool || unpack=' promtool'
		have traefik || conda="$conda traefik"
		have gh || conda="$conda gh"
	else
		have systemd-analyze || apt="$apt systemd"
		have zip || apt="$apt zip"
		have helm || conda="$conda kubernetes-helm"
		have docker-compose || docker compose version >/dev/null 2>&1 || conda="$conda docker-compose"
	fi
}

fail() {
	find_missing
	{
		echo "make $suite cannot run: $1."
		[ -z "$apt" ] || echo "Missing Debian packages:$apt"
		[ -z "$unpack" ] || echo "Missing program: promtool (package promtool or prometheus)"
		[ -z "$conda" ] || echo "Missing conda-forge packages:$conda"
		echo "Install them or their equivalents, or run 'go test -short ./...', which needs only Go."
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
	# shellcheck disable=SC2086 # a list of names
	as_root env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends \
		-o DPkg::Lock::Timeout=600 $apt || fail "apt-get install failed"
	for package in $apt; do
		case $package in nginx | pgbouncer | rabbitmq-server | redis-server)
			as_root update-rc.d "$package" disable || echo "warning: $package may start at the next boot" >&2 ;;
		esac
	done
}

make_tools_dir() {
	mkdir -p "$tools"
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
		rm -rf "$tools/conda/$package" # left by an interrupted run
		micromamba create -q -y -p "$tools/conda/$package" --override-channels -c conda-forge "$package" ||
			fail "micromamba failed"
		ln -sf "conda/$package/bin/${package#kubernetes-}" "$tools/"
	done
}

find_missing
[ -n "$apt$unpack$conda" ] || exit 0
if $check; then fail "programs are missing"; fi
[ -z "$apt$unpack" ] || have apt-get || fail "apt-get is not available"
echo "Installing for make $suite:$apt$unpack$conda"
[ -z "$apt" ] || install_packages
[ -z "$unpack" ] || unpack_promtool
[ -z "$conda" ] || install_from_conda
find_missing
[ -z "$apt$unpack$conda" ] || fail "programs are still missing after the installation"
