package cli

import (
	"cmp"
	"go/ast"
	"go/parser"
	gotoken "go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
)

// TestPrintedCommandsExist checks that each "andon …" in a text of the program is an existing command,
// with valid flags and all required arguments.
func TestPrintedCommandsExist(t *testing.T) {
	andon := root(&term.Command{})
	count := 0
	for _, dir := range []string{".", "../control", "../../api", "../app", "../../authority", "../../correction", "../domain/execution/custody", "../domain/monitoring/incident", "../../order", "../../plan", "../../playbook", "../domain/execution/propose", "../lib", "../domain/recovery", "../gateway"} {
		err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			files := gotoken.NewFileSet()
			file, err := parser.ParseFile(files, name, nil, 0)
			if err != nil {
				return err
			}
			texts(file, func(at gotoken.Pos, text string, usage bool) {
				for _, line := range printed(text) {
					if slices.Contains(cryptoLabels, strings.Join(line, " ")) {
						continue
					}
					count++
					if i := slices.Index(line, ">"); i >= 0 { // the rest is for the shell
						line = line[:i]
					}
					wrong := wrongCommand(andon, line, usage)
					if wrong == "" && !usage && !slices.Contains(openChoices, strings.Join(line, " ")) {
						wrong = placeholder(line)
					}
					if wrong != "" {
						t.Errorf("%s: andon %s: %s", files.Position(at), strings.Join(line, " "), wrong)
					}
				}
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if count < 200 {
		t.Errorf("only %d commands were found: the test looks in the wrong place", count)
	}
}

// texts calls tell for each text in a file, with X in place of variables. usage reports whether it
// explains a command in andon --help.
func texts(n ast.Node, tell func(at gotoken.Pos, text string, usage bool)) {
	var whole func(e ast.Expr) string
	whole = func(e ast.Expr) string {
		switch e := e.(type) {
		case *ast.BasicLit:
			if text, err := strconv.Unquote(e.Value); err == nil && e.Kind == gotoken.STRING {
				return text
			}
		case *ast.BinaryExpr:
			if e.Op == gotoken.ADD {
				return whole(e.X) + whole(e.Y)
			}
		}
		texts(e, tell)
		return "X"
	}
	ast.Inspect(n, func(n ast.Node) bool {
		switch e := n.(type) {
		case *ast.CallExpr:
			evaluate := func(arg ast.Expr) string { return strings.ReplaceAll(whole(arg), " ", "-") }
			if action := evaluateAction(e, evaluate); action != nil {
				tell(e.Pos(), action.Command(), false)
				return false
			}
			if f, ok := e.Fun.(*ast.SelectorExpr); ok && (strings.HasSuffix(f.Sel.Name, "Var") || strings.HasSuffix(f.Sel.Name, "VarP")) { // of a flag
				texts(e.Args[len(e.Args)-1], func(at gotoken.Pos, text string, _ bool) { tell(at, text, true) })
				return false
			}
		case *ast.AssignStmt:
			if to, ok := e.Lhs[len(e.Lhs)-1].(*ast.Ident); ok && to.Name == "long" {
				for _, value := range e.Rhs {
					texts(value, func(at gotoken.Pos, text string, _ bool) { tell(at, text, true) })
				}
				return false
			}
			if to, ok := e.Lhs[0].(*ast.SelectorExpr); ok && to.Sel.Name == "Long" {
				texts(e.Rhs[0], func(at gotoken.Pos, text string, _ bool) { tell(at, text, true) })
				return false
			}
		case *ast.KeyValueExpr:
			if key, ok := e.Key.(*ast.Ident); ok && slices.Contains([]string{"Use", "use", "Short", "short", "Long", "long", "Example", "example", "help"}, key.Name) {
				texts(e.Value, func(at gotoken.Pos, text string, _ bool) { tell(at, text, true) })
				return false
			}
		case *ast.ImportSpec:
			return false
		case *ast.BasicLit:
			if e.Kind == gotoken.STRING {
				tell(e.Pos(), whole(e), false)
			}
		case *ast.BinaryExpr:
			if e.Op == gotoken.ADD {
				tell(e.Pos(), whole(e), false)
				return false
			}
		}
		return true
	})
}

var (
	called   = regexp.MustCompile("(^|[\\s(\"'`>])andon +([a-z])")
	recordID = regexp.MustCompile(`^[a-z]+-[0-9]+$`)
	optional = regexp.MustCompile(`\[[^]]*\]`)
	verb     = regexp.MustCompile(`%[-+0-9.\[\]]*[a-z]`)
)

// printed returns the commands in a text, each split into words. A command ends with its sentence or
// with the quotes around it.
func printed(text string) (all [][]string) {
	text = verb.ReplaceAllString(text, "X")
	for at := called.FindStringSubmatchIndex(text); at != nil; at = called.FindStringSubmatchIndex(text) {
		before, rest := text[at[2]:at[3]], text[at[4]:]
		usage := strings.HasSuffix(text[:at[3]], "usage: ")
		text = rest
		if end := called.FindStringIndex(rest); end != nil {
			rest = rest[:end[0]]
		}
		if before == `"` || before == "`" || before == "'" {
			rest, _, _ = strings.Cut(rest, before)
		}
		rest, _, _ = strings.Cut(rest, "\n")
		rest, _, _ = strings.Cut(rest, "  ")
		words := shellWords(rest)
		if !usage {
			all = append(all, words)
		}
	}
	return all
}

// unknowable are the placeholders that a hint may contain, because Andon cannot know their values.
var unknowable = []string{"TEXT", "FILE", "ADDRESS"}

// openChoices are the only commands with another placeholder. Each leaves a choice that only the reader can make.
var openChoices = []string{
	"auth login NAME", "pin MODEL previous", "requests related ID", "incidents role X lead OPERATOR", "incidents near-miss X PATTERN --barrier TEXT",
}

// cryptoLabels follow "andon" in texts that are hashed, signed or stored, and never printed.
var cryptoLabels = []string{"people", "ledger key succession", "usage 1", "heard usage 1", "snapshot key", "marks v1 X", "pseudonyms v1\x00", "traits v1", "upload", "node", "join pin",
	"retention clock", "sealed IDs", "transcript owners\x00"}

// placeholder returns what a person would have to fill in before running a command; "" if there is
// nothing.
func placeholder(words []string) string {
	for _, word := range words {
		if _, value, ok := strings.Cut(word, "="); ok {
			word = value
		}
		if word != "X" && !slices.Contains(unknowable, word) && len(word) > 0 && strings.Trim(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZ…|\"'[]") == "" {
			return word + " is to be filled in first"
		}
	}
	return ""
}

// wrongCommand returns what is wrong with a command; "" if it is valid.
func wrongCommand(cmd *cobra.Command, words []string, usage bool) string {
	for len(words) > 0 {
		var below *cobra.Command
		for _, c := range cmd.Commands() {
			if below == nil && (c.Name() == words[0] || c.HasAlias(words[0])) { // As in cobra, the first match wins.
				below = c
			}
		}
		if below == nil {
			break
		}
		cmd, words = below, words[1:]
	}
	if len(words) == 0 { // it is only mentioned
		return ""
	}
	if cmd.HasSubCommands() && !strings.Contains(cmd.Use, " ") && !strings.HasPrefix(words[0], "-") {
		if words[0] == "X" || !cmd.HasParent() && recordID.MatchString(words[0]) { // a variable, or andon ID
			return ""
		}
		return cmd.CommandPath() + " has no command " + words[0]
	}
	given := 0
	for i := 0; i < len(words); i++ {
		name, flag := strings.CutPrefix(words[i], "-")
		if !flag {
			given++
			continue
		}
		name, _, with := strings.Cut(strings.TrimPrefix(name, "-"), "=")
		f := cmd.Flags().Lookup(name)
		if f == nil {
			f = cmd.InheritedFlags().Lookup(name)
		}
		if len(name) == 1 {
			f = cmp.Or(cmd.Flags().ShorthandLookup(name), cmd.InheritedFlags().ShorthandLookup(name))
		}
		switch {
		case name == "help" || name == "preview":
			return ""
		case f == nil:
			return "there is no --" + name
		case !with && f.Value.Type() != "bool":
			i++ // its value
		}
	}
	use, _, _ := strings.Cut(optional.ReplaceAllString(cmd.Use, ""), " -")
	needed := len(strings.Fields(use)) - 1
	most := needed + strings.Count(cmd.Use, "[") - strings.Count(cmd.Use, "[-")
	if strings.Contains(cmd.Use, "…") {
		most = 1000
	}
	if given > 0 && given < needed || given > most && !usage {
		return cmd.UseLine() + " takes other arguments"
	}
	return ""
}
