package manual

import (
	"fmt"
	"os"
	"strings"
)

// AgentSetup is what the manual tells an agent's user to do: files to write below
// HOME, and variables to export.
type AgentSetup struct {
	Files map[string]string
	Env   []string
}

// findSection returns the text under an agent's heading, such as "Claude Code" for claude-code.
func findSection(text, agent string) string {
	for section := range strings.SplitSeq(text, "\n## ") {
		heading, body, _ := strings.Cut(section, "\n")
		if strings.EqualFold(strings.ReplaceAll(heading, " ", "-"), agent) {
			return body
		}
	}
	return ""
}

// ReadAgent takes the first file of each name and the exports out of an agent's section. A
// file's block follows a line that is its name alone: `~/.codex/config.toml`
func ReadAgent(name, agent string) (AgentSetup, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return AgentSetup{}, err
	}
	p := AgentSetup{Files: map[string]string{}}
	before, block, open := "", "", false
	for line := range strings.Lines(findSection(string(data), agent)) {
		text := strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(text, "```") && open:
			open = false
			if file, is := strings.CutPrefix(strings.Trim(before, "`:"), "~/"); is && p.Files[file] == "" {
				p.Files[file] = block
			}
			before = ""
		case strings.HasPrefix(text, "```"):
			open, block = true, ""
		case open:
			block += line
			if export, is := strings.CutPrefix(text, "export "); is {
				value, _, _ := strings.Cut(export, " #")
				p.Env = append(p.Env, strings.ReplaceAll(strings.TrimSpace(value), `"`, ""))
			}
		case text != "":
			before = text
		}
	}
	if len(p.Files)+len(p.Env) == 0 {
		return p, fmt.Errorf("%s: there are no setup steps for %s", name, agent)
	}
	return p, nil
}
