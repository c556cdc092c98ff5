package agentlog

import (
	"regexp"
	"strconv"
	"strings"
)

// shellCommand has the arguments of Codex's tool exec_command.
type shellCommand struct {
	Text   string `json:"cmd"`
	Folder string `json:"workdir,omitempty"`
}

// maxScript is the size of the largest script that is split.
const maxScript = 1 << 20

const stringLiteral = `"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|` + "`(?:[^`\\\\]|\\\\.)*`"

var (
	shellCall = regexp.MustCompile(`(?s)(?:exec|shell)_command\s*\(\s*\{(?:` + stringLiteral + "|[^{}\"'`])*\\}")
	// stringMember matches a name and a string that is its whole value, or else any other string, to pass over it.
	stringMember = regexp.MustCompile(`(?s)["']?(\w+)["']?\s*:\s*(` + stringLiteral + `)\s*[,}]|` + stringLiteral)
	escape       = regexp.MustCompile(`(?s)\\(?:x[[:xdigit:]]{2}|u[[:xdigit:]]{4}|.)`)
)

// splitScript returns the shell commands that a script of Codex spells out, and the rest of the script.
// The commands are then checked in their own folders, and can be recognized when the log says that they have run.
func splitScript(script string) (commands []shellCommand, rest string) {
	if len(script) > maxScript {
		return nil, script
	}
	rest = shellCall.ReplaceAllStringFunc(script, func(call string) string {
		command := readShellCall(call)
		if command.Text == "" {
			return call
		}
		commands = append(commands, command)
		return "exec_command({}"
	})
	return commands, rest
}

// readShellCall returns a command without text if the script computes it.
func readShellCall(call string) (command shellCommand) {
	for _, member := range stringMember.FindAllStringSubmatch(call, -1) {
		name, literal := member[1], member[2]
		if strings.HasPrefix(literal, "`") && strings.Contains(literal, "${") {
			continue
		}
		switch name {
		case "cmd", "command":
			command.Text = decodeLiteral(literal)
		case "workdir":
			command.Folder = decodeLiteral(literal)
		}
	}
	return command
}

var escapedControls = map[string]string{`\n`: "\n", `\r`: "\r", `\t`: "\t", "\\\n": ""}

// decodeLiteral returns the value of a JavaScript string.
func decodeLiteral(literal string) string {
	return escape.ReplaceAllStringFunc(literal[1:len(literal)-1], func(sequence string) string {
		if control, ok := escapedControls[sequence]; ok {
			return control
		}
		code, err := strconv.ParseInt(sequence[2:], 16, 32)
		if err != nil {
			return sequence[1:]
		}
		return string(rune(code))
	})
}
