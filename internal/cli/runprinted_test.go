package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// TestPrintedCommandsRun plays incidents by several people. Whatever command is printed to one of
// them has to run as it was printed.
func TestPrintedCommandsRun(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		t.Chdir(t.TempDir())
		p := newReal(t)
		p.stop()
		p.full = true
		p.start()
		for _, op := range [][2]string{{"bea", "responder"}, {"cem", "commander"}, {"dan", "approver"}, {"eva", "auditor"}, {"finn", "administrator"}, {"gil", "commander"}} {
			p.enroll(op[0], op[1])
		}
		// Andon cannot know the name of an eval file, so its hint says FILE.
		if err := os.WriteFile("FILE", []byte(p.person("ann", nil, "evals", "example").out), 0o600); err != nil {
			t.Fatal(err)
		}
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "users.txt"), []byte("eve\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		p.play(strings.ReplaceAll(nights, "FOLDER", dir))
		if len(p.triedHints) < 50 {
			t.Errorf("only %d printed commands were run, so the test does not find them in the output", len(p.triedHints))
		}
	})
}

// nights are commands, each after the name of who runs it, with a ! if it fails. FOLDER is an empty
// folder.
const nights = `
bea: status
bea: stop sim-large --reason "leaks data"
bea: status
bea: corrections
bea: corrections c-1
cem: status
dan: status
eva: status
finn: status
cem: corrections confirm c-1
cem: approvals reviews
cem: approvals reviews complete v-1 justified
bea: block org=acme --for 1h --reason "many keys"
bea: corrections extend c-2 --for 2h
cem: corrections share c-2 0.5
bea: corrections suggest
bea: corrections suggest tool_misuse model=sim-large
bea: limit --requests 10/min --per user --all --reason load
cem: lift c-3
cem: corrections revert --before c-1 --yes
bea: signals send "odd answers" --type drift --source monitor --model sim-large
bea: cases list
bea: cases show t-1
bea: cases assess t-1 "real"
bea: incidents create --case t-1
bea: incidents create "something is wrong"
bea: incidents close i-2 false_positive
bea: incidents list
bea: incidents show i-1
bea: incidents severity i-1 --harm limited_harm:suspected
bea: stop sim-large --incident i-1 --reason "odd answers"
bea: incidents show i-1
bea: incidents status i-1 investigating
bea: incidents status i-1 contained
bea: incidents note i-1 "the caller is bob" --personal
bea: incidents timeline i-1
bea: status
cem: status
cem: lift c-4
cem: incidents status i-1 recovering
cem: incidents status i-1 resolved
cem: incidents close i-1 resolved --text "a new version"
cem: incidents reopen i-1 --reason "again"
bea: incidents decisions create --threat tool_misuse --model sim-large
bea: incidents decisions list
bea: incidents decisions show d-1
cem: incidents decisions do d-1 1 --reason "a test"
cem: incidents decisions show d-1
bea: signals concerns raise --topic process --text "nobody answers"
eva: status
eva: signals concerns list
eva: signals concerns show k-1
ann: keys create --org acme --user bob
ann: keys list
ann!: callers lists add banned bob
ann: callers lists load banned FOLDER/users.txt --dimension users
ann: callers lists add banned bob
ann: callers lists list
ann: callers lists show banned
bea: block --list banned --reason abuse
ann!: plan check
ann!: plan show
ann: plan init FOLDER/plan
ann!: plan check FOLDER/plan
ann: plan diff FOLDER/plan
ann: plan apply FOLDER/plan --reason "first plan"
ann: plan show
ann!: plan check
ann: status
bea: status
bea: operators on-call
bea: playbooks list
ann: approvals
ann: alerts list
ann: gateways signing-keys list
ann!: operators roles bea --role responder,approver
ann: operators delete gil
ann: incidents evidence take
ann: incidents evidence list
ann: corrections custody create sim-small --reason theft --legal-basis "order 7"
ann: corrections custody show case-1
ann: status
ann: ledger log
ann: ledger retention
ann: playbooks runs list
ann: approvals held
ann: models
ann: corrections kinds
ann: gateways
`

var tokenLine = regexp.MustCompile(`(?m)^op_\S+$`)

func tokenIn(out string) string { return tokenLine.FindString(out) }

// typist answers the questions of a command.
type typist struct {
	seen   *bytes.Buffer
	answer string
}

func (a *typist) Read(p []byte) (int, error) {
	if a.answer == "" {
		question := strings.TrimSuffix(a.seen.String(), "): ")
		question = question[strings.LastIndexAny(question, "\n(")+1:]
		a.answer = "correct horse battery staple\n"
		for asked, answer := range map[string]string{"such as sim-large": "sim-large", "number": "1", "responder": "responder", "SHA-256": "sha256:" + strings.Repeat("ab", 32), "weights": "weights", "operator who receives": "bea"} {
			if strings.Contains(question, asked) {
				a.answer = answer + "\n"
			}
		}
		if strings.Contains(question, "[y/N]") {
			a.answer = "y\n"
		}
	}
	n := copy(p, a.answer)
	a.answer = a.answer[n:]
	return n, nil
}

// call is a command in an output.
type call struct {
	words  []string
	env    map[string]string // that precede it: ANDON_TOKEN=… andon …
	others bool              // the text says that others have to run it
}

var (
	illustration = regexp.MustCompile(`^\s*(usage: |example: |\| )`) // It does not describe this installation, or is quoted.
	assigned     = regexp.MustCompile(`(ANDON_[A-Z]+)=(\S+) $`)
	forOthers    = regexp.MustCompile(`needs the role|Operators other than|[Aa]nother operator|A second operator|[Aa]sk .* to run`)
)

// commandsIn returns the commands in an output. Those with "then" in between, or in one indented block, belong together.
func commandsIn(out string) (all [][]call) {
	isInBlock := false   // The line before is an indented command, which the next one continues.
	isForOthers := false // The line before has named who must take the next step.
	for line := range strings.Lines(out) {
		if illustration.MatchString(line) {
			continue
		}
		startsLine := strings.HasPrefix(line, "  andon ")
		last := 0
		for _, at := range called.FindAllStringSubmatchIndex(line, -1) {
			one, before := call{env: map[string]string{}, words: shellWords(line[at[4]:])}, line[last:at[3]]
			if set := assigned.FindStringSubmatch(before); set != nil {
				one.env[set[1]] = set[2]
			}
			one.others = isForOthers || forOthers.MatchString(before)
			if last > 0 && strings.HasSuffix(strings.TrimSpace(before), ", then") || isInBlock && startsLine {
				all[len(all)-1] = append(all[len(all)-1], one)
			} else {
				all = append(all, []call{one})
			}
			last = at[4]
		}
		isInBlock = startsLine
		isForOthers = strings.HasPrefix(line, "The next step must be taken by")
	}
	return all
}

// shellWords splits a command line as a shell does. The command ends with a word that punctuation
// follows.
func shellWords(line string) (words []string) {
	var word strings.Builder
	quote, open := rune(0), false
	for _, r := range strings.TrimSpace(line) + " " {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			quote, open = r, true
		case r != ' ':
			word.WriteRune(r)
			open = true
		case open:
			text := word.String()
			if strings.HasPrefix(text, "(") { // a remark
				return words
			}
			plain := strings.TrimRight(text, ",;:.)")
			words = append(words, plain)
			if plain != text {
				return words
			}
			word.Reset()
			open = false
		}
	}
	return words
}
