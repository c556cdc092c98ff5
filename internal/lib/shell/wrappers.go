package shell

import (
	"strings"
)

// wrapper is a program, or one of its subcommands, that runs another command.
type wrapper struct {
	names       string // such as "sudo" or "docker exec", separated by commas
	values      string // its options that take a value
	hasOperand  bool   // a word such as a host comes before the command
	isText      bool   // a shell reads the command's words again
	isRemote    bool
	isOtherHost bool // see Command.IsOtherHost

	valueOptions Names
}

const (
	containerValues = "-e --env --env-file -u --user -w --workdir -v --volume --mount -p --publish --name --network --net --entrypoint " +
		"--platform -l --label -m --memory --cpus --gpus --add-host --link --pull --restart --cap-add --device --volumes-from -h --hostname --index"
	clusterValues = "-n --namespace -c --container --context --kubeconfig"
	packageValues = "-p --package --from --with --python --project --directory --extra --group --env-file --filter -F -C --dir -w --workspace --prefix --spec"
)

var wrappers = indexWrappers([]wrapper{
	{names: "sudo, doas, pkexec", values: "-u --user -g --group -h -p -C -D -R -T -U"},
	{names: "env, cross-env, dotenv", values: "-u --unset -C --chdir -e"},
	{names: "command, builtin, exec, nohup, setsid, time, busybox, unbuffer, caffeinate, noglob, chronic, winpty", values: "-a -f -o"},
	{names: "nice, ionice, stdbuf, strace, ltrace", values: "-n -c -o -e -i -p"},
	{names: "timeout, gtimeout, taskset, chrt, flock, chroot, gosu, direnv exec", values: "-s --signal -k --kill-after -w", hasOperand: true},
	{names: "sshpass", values: "-p -f"},
	{names: "xargs", values: "-n -P -I -L -d -s -a -E --max-args --max-procs"},
	{names: "eval", isText: true},
	{names: "watch, parallel", values: "-n --interval -j --jobs", isText: true},
	{names: "ssh", values: "-b -c -D -E -e -F -i -J -L -l -m -O -o -p -R -S -W -w", hasOperand: true, isText: true, isRemote: true, isOtherHost: true},
	{names: "wsl", values: "-d --distribution -u --user --cd"},

	{names: "docker exec, docker run, docker container exec, docker container run, docker compose exec, docker compose run, docker-compose exec, " +
		"docker-compose run, podman exec, podman run, nerdctl exec, nerdctl run, lxc exec, incus exec", values: containerValues, hasOperand: true, isRemote: true},
	{names: "kubectl exec, oc exec, oc rsh", values: clusterValues, hasOperand: true, isRemote: true, isOtherHost: true},

	{names: "npx, bunx, pnpx, uvx, npm exec, npm x, pnpm exec, pnpm dlx, yarn exec, yarn dlx, bun x, uv run, uv tool run, pipx run", values: packageValues},
	{names: "poetry run, pipenv run, pdm run, hatch run, rye run, pixi run, bundle exec, composer exec, asdf exec, rbenv exec, pyenv exec"},
	{names: "conda run, mamba run, micromamba run", values: "-n --name -p --prefix"},
})

// globalValues are the options with a value that can come before a wrapper's subcommand.
var globalValues = NewNames("-f --file -p --project-name --profile --env-file -H --host -n --namespace --context --kubeconfig --filter -C --dir --directory")

// indexWrappers returns the wrappers by name. The first words of a longer name are in the index too, with nil.
func indexWrappers(list []wrapper) map[string]*wrapper {
	index := map[string]*wrapper{}
	for _, w := range list {
		w.valueOptions = NewNames(w.values)
		for name := range strings.SplitSeq(w.names, ", ") {
			index[name] = &w
			for end := strings.LastIndexByte(name, ' '); end > 0; end = strings.LastIndexByte(name[:end], ' ') {
				index[name[:end]] = nil
			}
		}
	}
	return index
}

// findWrapper returns the wrapper that a command starts with, and the arguments after its name.
func findWrapper(name string, args []string) (*wrapper, []string) {
	for {
		w, isListed := wrappers[name]
		if w != nil || !isListed {
			return w, args
		}
		args = skipOptions(args, globalValues)
		if len(args) == 0 {
			return nil, nil
		}
		name += " " + args[0]
		args = args[1:]
	}
}

// skipOptions returns the arguments from the first operand on.
func skipOptions(args []string, valueOptions Names) []string {
	for len(args) > 0 && (strings.HasPrefix(args[0], "-") || valueOptions[args[0]]) {
		if args[0] == "--" {
			return args[1:]
		}
		if valueOptions[args[0]] && len(args) > 1 {
			args = args[1:]
		}
		args = args[1:]
	}
	return args
}

// unwrap reads the command that a wrapper runs. It reports false for any other program.
func (r *reader) unwrap(program string, args []string, input stream, source string) (output stream, isWrapper bool) {
	if isModuleRunner(program, args) {
		return r.run(args[1:], input, source), true
	}
	w, args := findWrapper(program, args)
	if w == nil {
		return stream{}, false
	}
	if program == "command" && len(args) == 2 && (args[0] == "-v" || args[0] == "-V") {
		return stream{text: args[1]}, true
	}
	words := skipOptions(args, w.valueOptions)
	options := args[:len(args)-len(words)]
	if w.hasOperand {
		words = skipOperand(words, w)
	}
	if endsWithScriptOption(program, args[:len(args)-len(words)]) {
		words = append([]string{"sh", "-c"}, words...)
	}
	switch program {
	case "eval":
		return r.evaluate(strings.Join(words, " "), source), true
	case "xargs", "parallel":
		for _, command := range r.addInputWords(program, words, options, input.text) {
			output = r.join(output, r.runWrapped(program, w, nil, command, stream{}, source))
		}
		return output, true
	}
	return r.runWrapped(program, w, options, words, input, source), true
}

// runWrapped reads the words of a wrapper's command, in the place where the wrapper runs them.
func (r *reader) runWrapped(program string, w *wrapper, options, words []string, input stream, source string) stream {
	parent := r.fork()
	defer func() { r.state = parent }()
	r.enterWrapper(program, w, options)
	for len(words) > 0 && isAssignment(words[0]) && !w.isText {
		name, value, _ := strings.Cut(words[0], "=")
		r.setVariable(name, value)
		words = words[1:]
	}
	switch {
	case len(words) == 0 && (w.isRemote || program == "sudo"): // A login shell reads the input.
		words = []string{"sh"}
	case w.isText:
		words = []string{"sh", "-c", strings.Join(words, " ")}
	}
	return r.run(words, input, source)
}

// isModuleRunner reports whether the second argument is the real program, as in python -m django.
func isModuleRunner(program string, args []string) bool {
	return len(args) > 1 && (program == "python" && args[0] == "-m" || program == "java" && args[0] == "-jar")
}

// imagePrograms has the programs that well-known container images start, by the image's name.
var imagePrograms = map[string]string{
	"terraform": "terraform", "opentofu": "tofu", "pulumi": "pulumi", "aws-cli": "aws", "kubectl": "kubectl", "helm": "helm",
	"restic": "restic", "rclone": "rclone", "mc": "mc", "flyway": "flyway", "liquibase": "liquibase", "git": "git", "curl": "curl",
}

// skipOperand returns the command after a wrapper's host, container or duration.
func skipOperand(words []string, w *wrapper) []string {
	if len(words) == 0 {
		return nil
	}
	image, _, _ := strings.Cut(NameProgram(words[0]), ":")
	program := imagePrograms[image]
	if w.values == containerValues && program != "" && len(words) > 1 && words[1] != program && !shells[NameProgram(words[1])] {
		return append([]string{program}, words[1:]...)
	}
	return skipOptions(words[1:], w.valueOptions)
}

// endsWithScriptOption reports whether a wrapper's options say that its command is one text.
func endsWithScriptOption(program string, options []string) bool {
	if len(options) == 0 {
		return false
	}
	last := options[len(options)-1]
	return last == "-c" || program == "env" && last == "-S"
}

func isAssignment(word string) bool {
	name, _, hasValue := strings.Cut(word, "=")
	return hasValue && name != "" && !strings.ContainsAny(name, "/ -")
}

// enterWrapper moves to the machine and the folder in which a wrapper runs its command.
func (r *reader) enterWrapper(program string, w *wrapper, options []string) {
	if w.isRemote {
		r.state = state{folder: ".", isRemote: true, isOtherHost: r.isOtherHost || w.isOtherHost}
	}
	if program == "ssh" {
		r.folder = "~"
	}
	for i := 1; i < len(options); i++ {
		option := options[i-1]
		if program == "env" && (option == "-C" || option == "--chdir") || w.values == containerValues && (option == "-w" || option == "--workdir") {
			r.changeFolder(options[i : i+1])
		}
	}
}

// evaluate reads the text of eval. Decoded text is reported as the input of a shell.
func (r *reader) evaluate(text, source string) stream {
	if strings.Contains(text, Decoded) {
		return r.run([]string{"sh"}, stream{text: text}, source)
	}
	return r.readScript(text)
}
