package app

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// root is the root of the repository.
const root = "../.."

// manual returns the text of each page for contributors and under docs/ by file name.
func manual(t *testing.T) map[string]string {
	t.Helper()
	names := []string{
		"README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "internal/README.md", "internal/wire/README.md",
		"test/README.md", "test/bench/README.md", "test/bench/soak/README.md", "test/realtest/README.md",
	}
	err := filepath.WalkDir(filepath.Join(root, "docs"), func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.HasSuffix(name, ".md") {
			name, err = filepath.Rel(root, name)
			names = append(names, filepath.ToSlash(name))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	pages := map[string]string{}
	for _, name := range names {
		text, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(name)))
		if err != nil {
			t.Fatal(err)
		}
		pages[name] = string(text)
	}
	return pages
}

// shown is a command as a page shows it.
type shown struct {
	args  []string
	whole bool // in a code block, to be copied: it must be complete
}

var (
	program = regexp.MustCompile(`(?:^|[\s(` + "`" + `])andon +([a-z])`)
	inline  = regexp.MustCompile("`andon +([^`\n]+)`")
)

// commands returns the commands that a page shows in code blocks and between backticks. It skips generated
// pages, and the output in console blocks.
func commands(text string) (all []shown) {
	if isGenerated(text) {
		return nil
	}
	block, other, console := false, false, false
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", " ")) {
		switch trimmed := strings.TrimSpace(line); {
		case strings.HasPrefix(trimmed, "```"):
			block, other = !block, slices.Contains([]string{"```text", "```yaml", "```json", "```mermaid"}, trimmed) // not commands
			console = trimmed == "```console"
		case strings.HasPrefix(trimmed, "helm install andon "): // This is the name of a release.
		case strings.HasPrefix(trimmed, "docker exec andon "): // make test-image runs these in a container.
		case other, console && !strings.HasPrefix(trimmed, "$ "):
		case block || strings.HasPrefix(line, "    "):
			line = strings.TrimSuffix(line, "\n")
			if at := program.FindStringSubmatchIndex(line); at != nil && !strings.HasPrefix(trimmed, "#") {
				all = append(all, shown{words(line[at[2]:]), true})
			}
		default:
			for _, m := range inline.FindAllStringSubmatch(line, -1) {
				all = append(all, shown{words(m[1]), false})
			}
		}
	}
	return all
}

// words splits a command as a shell does, up to a comment or the next command.
func words(s string) (out []string) {
	var word strings.Builder
	begun, quote := false, rune(0)
	end := func() {
		if begun {
			out = append(out, word.String())
		}
		word.Reset()
		begun = false
	}
	for _, r := range s {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '"' || r == '\'':
			quote, begun = r, true
		case unicode.IsSpace(r):
			end()
		case strings.ContainsRune("|;&<>)`", r), r == '#' && !begun:
			end()
			return out
		default:
			word.WriteRune(r)
			begun = true
		}
	}
	end()
	return out
}

func TestDocsSplitCommandsAsAShell(t *testing.T) {
	t.Parallel()
	got := words(`stop --when 'a && b' --reason "it is # 1" x#y # why`)
	if want := []string{"stop", "--when", "a && b", "--reason", "it is # 1", "x#y"}; !slices.Equal(got, want) {
		t.Errorf("words are %q, want %q", got, want)
	}
}

var required = regexp.MustCompile(`(?m)^ +(?:(-[a-z]), )?(--[a-z-]+) .*\(required\)$`)

var usageOfGroup = regexp.MustCompile(`(?m)^ +andon( [a-z0-9 -]+) \[command\]$`)

var usageWithArgument = regexp.MustCompile(`Usage:\n +andon[a-z -]* \[?[A-Z]`)

// takesOnlyCommands reports whether a help is that of a command with subcommands and no arguments.
func takesOnlyCommands(help string) bool {
	return strings.Contains(help, " [command]\n") && !usageWithArgument.MatchString(help)
}

func TestDocsMayGiveAnArgumentToACommandWithSubcommands(t *testing.T) {
	t.Parallel()
	if takesOnlyCommands("Usage:\n  andon corrections [ID] [flags]\n  andon corrections [command]\n") {
		t.Error("an id is taken for a subcommand")
	}
	if help, _ := understood(t, []string{"emergency", "nothing"}); !takesOnlyCommands(help) {
		t.Errorf("an unknown subcommand is taken for an argument:\n%s", help)
	}
}

// TestReadmeAndDocsCommandsExist parses each command with its flags, without running it.
func TestReadmeAndDocsCommandsExist(t *testing.T) {
	t.Parallel()
	makefile, err := os.ReadFile(filepath.Join(root, "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	makeCommand := regexp.MustCompile("(?m)(?:^|`|^ +)make ([a-z]+)\\b")
	helps := map[string]string{} // by command that was understood; the manual repeats many commands
	count := 0
	for page, text := range manual(t) {
		for _, m := range makeCommand.FindAllStringSubmatch(text, -1) {
			if !strings.Contains(string(makefile), "\n"+m[1]+":") {
				t.Errorf("%s: make %s is no target", page, m[1])
			}
		}
		for _, c := range commands(text) {
			count++
			line := "andon " + strings.Join(c.args, " ")
			key := strings.Join(c.args, "\x00")
			help, ok := helps[key]
			if !ok {
				help, ok = understood(t, c.args)
			}
			if !ok {
				t.Errorf("%s: %s: %s", page, line, help)
				continue
			}
			helps[key] = help
			if m := usageOfGroup.FindStringSubmatch(help); m != nil && takesOnlyCommands(help) {
				if depth := len(strings.Fields(m[1])); len(c.args) > depth && !strings.HasPrefix(c.args[depth], "-") {
					t.Errorf("%s: %s: andon%s has no command %s", page, line, m[1], c.args[depth])
				}
			}
			for _, m := range required.FindAllStringSubmatch(help, -1) {
				given := slices.ContainsFunc(c.args, func(a string) bool {
					return m[1] != "" && a == m[1] || a == m[2] || strings.HasPrefix(a, m[2]+"=") || a == "--preview"
				})
				if c.whole && !given {
					t.Errorf("%s: %s: %s is required", page, line, m[2])
				}
			}
		}
	}
	if count < 100 {
		t.Errorf("only %d commands were found: the test looks in the wrong place", count)
	}
}

// Scripts, dashboards and examples name commands too, and no other test runs all of them.
func TestOtherFilesNameOnlyExistingCommands(t *testing.T) {
	t.Parallel()
	command := regexp.MustCompile(`(?:["'(` + "`" + `]|[:$] |bin/)andon ([a-z][a-z0-9-]+)\b[^=:]`)
	count := 0
	for _, pattern := range []string{".ci/*.sh", "docs/*.json", "docs/*.yaml", "plan/example/*/*.yaml", "packaging/*/*", "packaging/helm/andon/templates/*"} {
		names, _ := filepath.Glob(filepath.Join(root, pattern))
		for _, name := range names {
			text, _ := os.ReadFile(name) // A folder has no text.
			for _, match := range command.FindAllSubmatch(text, -1) {
				count++
				if help, ok := understood(t, []string{string(match[1])}); !ok {
					t.Errorf("%s: andon %s: %s", name, match[1], help)
				}
			}
		}
	}
	if count < 10 {
		t.Errorf("only %d commands were found: the test looks in the wrong place", count)
	}
}

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ +(.+)$`)
)

// anchor returns the link target of a heading.
func anchor(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsLetter(r), unicode.IsDigit(r), r == '-', r == '_':
			return unicode.ToLower(r)
		case r == ' ':
			return '-'
		}
		return -1
	}, heading)
}

func TestReadmeAndDocsLinksLead(t *testing.T) {
	t.Parallel()
	pages := manual(t)
	for page, text := range pages {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, at, _ := strings.Cut(m[1], "#")
			to := page
			if file != "" {
				to = path.Join(path.Dir(page), file)
			}
			if _, err := os.Stat(filepath.Join(root, filepath.FromSlash(to))); err != nil {
				t.Errorf("%s: the link to %s leads nowhere", page, m[1])
				continue
			}
			if at != "" && !slices.ContainsFunc(heading.FindAllStringSubmatch(pages[to], -1), func(h []string) bool { return anchor(h[1]) == at }) {
				t.Errorf("%s: the link to %s: %s has no such heading", page, m[1], to)
			}
		}
	}
}
