package ready

import "andon/internal/lib/shell"

// What is known about programs. A program that no list has gets the general rules, and its arguments are searched for other commands.
var (
	// passivePrograms treat their arguments and their input as data.
	passivePrograms = shell.NewNames(`echo printf cat tac bat less more head tail grep egrep fgrep findstr rg ag ack fd sed awk gawk tr cut paste sort uniq wc
		diff cmp comm jq yq xxd base64 ls tree stat file du df which whereis type man info tldr help apropos whatis test [ true false : sleep
		exit return alias unalias hash complete compgen shopt wait export pwd mktemp basename dirname realpath readlink mkdir touch mv ln tar zip unzip gzip patch apply_patch applypatch
		vi vim nvim nano emacs code open pbcopy logger say notify-send mail ps pgrep pkill kill killall lsof history
		journalctl dmesg dig nslookup host whois ping strings nm objdump readelf ldd hexdump od md5sum sha1sum sha256sum shasum cloc tokei
		claude codex gemini copilot opencode aider llm andon`)

	// developerTools use verbs such as remove and prune for packages, build output and local test machines.
	developerTools = shell.NewNames(`git git-lfs hg svn jj gt go gofmt golangci-lint cargo rustup npm yarn pnpm bun deno corepack nvm fnm volta pip pip3 pipx
		pipenv poetry pdm hatch rye uv pixi conda mamba micromamba pyenv rbenv rvm gem bundle composer dotnet nuget mvn mvnw gradle gradlew sbt mix
		swift pod flutter dart cabal stack opam luarocks cpanm vcpkg conan apt apt-get aptitude dpkg yum dnf zypper pacman apk snap flatpak brew port
		choco scoop winget nix nix-env asdf mise sdk make just task rake rails artisan ng nx turbo cmake ninja bazel ccache pytest tox nox jest vitest
		playwright eslint prettier ruff mypy tsc pre-commit lefthook jupyter ollama docker docker-compose podman nerdctl buildah kind k3d minikube
		vagrant multipass colima limactl tmux screen pm2 systemctl launchctl defaults xcrun adb ip iptables ufw gpg ssh-add ssh-keygen direnv
		update-alternatives update-rc.d find cp tee rm tc route nft supervisorctl dkms
		coverage black isort flake8 pylint pyright pyreverse shellcheck shfmt staticcheck biome mocha ava cypress rspec phpunit behave storybook nest astro expo ef dotnet-ef`)

	// servicePrograms manage remote services. They have long subcommands, and are recognized in text that does not parse.
	servicePrograms = shell.NewNames(`aws gcloud gsutil bq az azd azcopy doctl hcloud oci scw linode-cli ibmcloud aliyun openstack vultr-cli civo
		fly flyctl heroku railway render vercel netlify firebase supabase neon neonctl pscale turso wrangler flarectl atlas eksctl kops
		gh glab tea circleci jenkins-cli buildkite-agent bk tkn argo argocd flux istioctl linkerd nomad consul etcdctl vault bao op bw doppler infisical
		restic borg borgmatic kopia velero rclone duplicity pgbackrest wal-g mc s3cmd s5cmd b2 rabbitmqctl rabbitmqadmin nats rpk kcl pulsar-admin
		confluent kafka-topics kafka-consumer-groups kafka-configs kafka-acls algolia meilisearch curator splunk datadog-ci dog newrelic pd grafana-cli
		sentry-cli influx ldcli flipt unleash split fastly akamai cli53 stripe twilio auth0 okta gitlab-runner kcadm deck kong apigeecli databricks snow temporal
		crane skopeo oras regctl virsh zfs zpool btrfs ceph rbd`)

	databaseClients = shell.NewNames(`psql pgcli mysql mariadb mycli mysqlsh sqlite3 sqlite litecli duckdb sqlcmd osql isql sqlplus usql cockroach
		clickhouse clickhouse-client cqlsh snowsql trino presto beeline hive spark-sql mongo mongosh redis-cli valkey-cli keydb-cli cypher-shell`)
	httpClients  = shell.NewNames("curl curlie wget http https xh xhs invoke-restmethod invoke-webrequest irm iwr")
	interpreters = shell.NewNames("python py node nodejs tsx ts-node bun deno ruby perl php lua osascript rails artisan manage.py django-admin expect")
	shells       = shell.NewNames("sh bash zsh dash ksh ash fish csh tcsh")

	windowsPrograms = shell.NewNames("ri rd rmdir del erase")
	// shortDryRuns take -n for --dry-run.
	shortDryRuns = shell.NewNames("restic borg borgmatic rclone s3cmd zfs")
	// confirmations has the option without which a program only lists what it would delete.
	confirmations  = map[string]string{"duplicity": "--force", "wal-g": "--confirm"}
	packageRunners = shell.NewNames("yarn pnpm dotnet")
)

// What is known about the words of any program.
var (
	// textOptions take prose, a name or a search pattern.
	textOptions = shell.NewNames(`-m --message --title --body --description --notes --comment --reason --subject --text --prompt
		--grep --search --filter --name --label --jq --format -run --match --tags`)
	// commandOptions take a command or a query, and codeOptions take an interpreter's code.
	commandOptions = shell.NewNames("-c -C -lc --command --cmd --exec --execute --run --script --scripts --sql")
	codeOptions    = shell.NewNames("-c -e -E -p -r --eval --print --execute --command eval runner")
	// switches take no value, so the next word is an operand.
	switches = shell.NewNames("-q --quiet --verbose --force -y --yes --debug --json --all --auto-approve -header -column -csv -batch -bail --")

	proseSubcommands   = shell.NewNames("search grep find issue issues pr mr commit comment note add create new")
	runningSubcommands = shell.NewNames("run exec x ssh shell sql psql pg:psql connect send-keys")
)
