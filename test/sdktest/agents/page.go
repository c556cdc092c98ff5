package main

import (
	"fmt"
	"os"
	"strings"
)

// page is what a client's page tells its reader to do: files to write below
// HOME, and variables to export.
type page struct {
	files map[string]string
	env   []string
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

// readPage takes the first file of each name and the exports out of an agent's section. A
// file's block follows a line that is its name alone: `~/.codex/config.toml`
func readPage(name, agent string) (page, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return page{}, err
	}
	p := page{files: map[string]string{}}
	before, block, open := "", "", false
	for line := range strings.Lines(findSection(string(data), agent)) {
		text := strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(text, "```") && open:
			open = false
			if file, is := strings.CutPrefix(strings.Trim(before, "`:"), "~/"); is && p.files[file] == "" {
				p.files[file] = block
			}
			before = ""
		case strings.HasPrefix(text, "```"):
			open, block = true, ""
		case open:
			block += line
			if export, is := strings.CutPrefix(text, "export "); is {
				value, _, _ := strings.Cut(export, " #")
				p.env = append(p.env, strings.ReplaceAll(strings.TrimSpace(value), `"`, ""))
			}
		case text != "":
			before = text
		}
	}
	if len(p.files)+len(p.env) == 0 {
		return p, fmt.Errorf("%s: there are no setup steps for %s", name, agent)
	}
	return p, nil
}
