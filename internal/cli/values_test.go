package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

// An empty flag, for example from an unset variable, is reported and not silently ignored.
func TestAnEmptyFlagIsNamed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := accepted(t)
		for _, args := range [][]string{
			{"stop", "x", "--reason", "r", "--org="}, {"stop", "x", "--reason", "r", "--org", "acme", "--org", ""}, {"block", "org=acme", "--reason", "r", "--except", ""},
		} {
			r := f.run(t, args...)
			r.wantGolden(t, 2, "--")
		}
		// Without these flags the command has the same effect, so empty ones only cause a warning.
		f.run(t, "stop", "x", "--reason", "r", "--legal-order", "", "--incident", "").wantGolden(t, 0, "warning: ...--incident is empty")
		if n := len(f.sent("POST /corrections")); n != 1 {
			t.Errorf("%d corrections were sent", n)
		}
		// Without these flags the command would restrict more than intended.
		for _, args := range [][]string{
			{"limit", "--requests", "5/1m", "--per", "", "--all"}, {"limit", "--concurrent", "5", "--on-exceed=", "--all"}, {"block", "org=acme", "--when", ""}, {"block", "org=acme", "--except-when", " "},
			{"block", "org=acme", "--for", ""}, {"stop", "x", "--for="}, {"stop", "x", "--start="}, {"block", "org=acme", "--fallback="}, {"prohibit", "medical", "--acknowledge-by=", "--all"},
			{"filter", "--detector", "d", "--on-error=", "--all"}, {"emergency", "sign", "--key", "k", "--stop", "L3", "--model", "x", "--for="}, {"corrections", "suggest", "account_misuse", "user=u-1", "--when="},
		} {
			f.run(t, append(args, "--reason", "r")...).wantGolden(t, 2)
		}
		// An empty value in a list is an error.
		for _, args := range [][]string{
			{"block", "user=,u-1"}, {"block", "user=u-1, "}, {"block", "--user", ",u-1"}, {"block", "org=acme", "--except", "user=,u-1"}, {"allow-only", "org=acme,,globex"}, {"stop", ",sim-small"},
			{"disable", ",shell", "--all"}, {"pin", ",sim-small", "previous"}, {"corrections", "custody", "create", ",sim-small", "--legal-basis", "l"}, {"corrections", "suggest", "account_misuse", "user=,u-1"},
		} {
			f.run(t, append(args, "--reason", "r")...).wantGolden(t, 2)
		}
		if n := len(f.sent("POST /corrections")); n != 1 {
			t.Errorf("%d corrections were sent", n)
		}
		f.run(t, "block", "org=acme", "user=", "--reason", "r").want(t, 2, `"user=" has no value`)
		f.run(t, "block", "org=acme", "attribute=", "--reason", "r").want(t, 2, `"attribute=" has no value`)
		// No condition can be empty.
		var look func(cmd *cobra.Command)
		look = func(cmd *cobra.Command) {
			cmd.Flags().VisitAll(func(fl *pflag.Flag) {
				if strings.HasPrefix(fl.Value.Type(), "string") && fl.Value.Type() != "string" && fl.Annotations[term.MayBeEmpty] == nil && fl.Value.Set("") == nil {
					t.Errorf("%s --%s is taken empty", cmd.CommandPath(), fl.Name)
				}
			})
			for _, below := range cmd.Commands() {
				look(below)
			}
		}
		look(root(&term.Command{}))
		if r := f.run(t, "help", "block"); strings.Contains(r.out, "[]") {
			t.Errorf("help shows empty defaults:\n%s", r.out)
		}
	})
}

// No value of a flag is dropped silently. A verification is refused; a stop goes on.
func TestAFlagThatIsGivenTwiceIsNamed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := accepted(t)
		for _, args := range [][]string{{"verify", "--checkpoint"}, {"verify", "--export"}, {"verify", "--public-key"}, {"read", "x", "--checkpoint"}, {"read", "x", "--about"}} {
			flag, args := args[len(args)-1], append([]string{"ledger"}, args...)
			f.run(t, append(args, "a", flag, "b")...).want(t, 2, flag+"...gave it twice")
		}
		f.run(t, "ledger", "verify", "--checkpoint", "").wantGolden(t, 2)
		f.run(t, "stop", "x", "--reason", "r", "--incident", "i-1", "--incident", "i-2").wantGolden(t, 0)
		if r := f.run(t, "stop", "x", "--reason", "r", "--reason", "r", "--org", "acme", "--org", "globex"); strings.Contains(r.err, "twice") {
			t.Errorf("nothing was dropped: %s", r.err)
		}
	})
}

// Commands that take one kind of id accept it in upper case and without its prefix.
func TestIDsAreReadAsPeopleWriteThem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		for _, c := range []struct{ args, sent string }{
			{"lift C-82 82,c-1 --reason r", "POST /corrections/c-82/lift"}, {"lift c-7,82 --reason r", "POST /corrections/c-7/lift"}, {"corrections C-9", "GET /corrections/c-9"},
			{"corrections show 8", "GET /corrections/c-8"}, {"corrections links list 84", "GET /corrections/c-84"}, {"corrections confirm 9 --reason r", "POST /corrections/c-9/ratify"},
			{"corrections confirm 8 --reason r", "POST /corrections/c-8/ratify"}, {"approvals approve A-3 --reason r", "POST /approvals/a-3/approve"}, {"keys revoke 4,K-5", "DELETE /keys/k-4"}, {"incidents show 7", "GET /incidents/i-7"},
			{"backups adopt C-7 --reason r", "POST /recovered/c-7/adopt"}, {"playbooks runs resume 3", "POST /runs/r-3/resume"}, {"corrections custody show 2", "GET /custody/case-2"}, {"incidents decisions show D-1", "GET /decisions/d-1"},
			{"lift u-82 --reason r", "POST /corrections/u-82/lift"}, {"corrections share 8 0.5 --reason r", "POST /corrections/c-8/share"},
		} {
			f.run(t, strings.Fields(c.args)...)
			if len(f.sent(c.sent)) != 1 {
				t.Errorf("andon %s does not send %s", c.args, c.sent)
			}
		}
		gone := `{"code":"not_in_force","detail":"it was lifted"}`
		f.on("POST /corrections/c-82/lift", 409, gone).on("POST /corrections/c-1/lift", 409, gone).run(t, "lift", "C-82,1", "--reason", "r").wantGolden(t, 0)
		f.run(t, "lift", "c-1,", "--reason", "r").wantGolden(t, 2)
		for _, first := range root(&term.Command{}).Commands() {
			for _, cmd := range append(first.Commands(), first) {
				words := strings.Fields(cmd.Use)
				if _, known := term.IDPrefix(cmd); !known && len(words) > 1 && strings.HasPrefix(strings.Trim(words[1], "["), "ID") && first.Name() != "signing-keys" && cmd.Name() != "related" && cmd.Name() != "rate" && first.Name() != "show" {
					t.Errorf("%s takes ids, and not as people write them", cmd.CommandPath())
				}
			}
		}
	})
}

// Hints never suggest a wider scope than the user meant.
func TestAdviceKeepsToWhatWasMeant(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		f.run(t, "disable", "tool=send_mail", "org=acme", "--reason", "r").wantGolden(t, 2)
		f.run(t, "disable", "org=acme", "--reason", "r").wantGolden(t, 2)
	})
}

func TestAShareIsWrittenEitherWay(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for text, want := range map[string]float64{"0.1": .1, "10%": .1, "33.3 %": .333, "100%": 1, "1": 1, ".5%": .005} {
			f := accepted(t).on("POST /corrections/c-1/share", 200, effectOf("synced", "2026-11-20T12:00:01Z"))
			f.run(t, "block", "org=zoo", "--share", text, "--reason", "r").want(t, 0)
			f.run(t, "corrections", "share", "c-1", text, "--reason", "r").want(t, 0)
			for _, line := range []string{"POST /corrections", "POST /corrections/c-1/share"} {
				if got := f.sent(line)[0].body["share"]; got != want {
					t.Errorf("%s %s: %v", line, text, got)
				}
			}
		}
		f := newFake(t)
		for text, want := range map[string]string{"10": "try: --share 10%", "0%": "above 0, up to 1 or 100%", "101%": "above 0, up to 1 or 100%", "a tenth": `--share "a tenth"...above 0, up to 1 or 100%`, "NaN": "above 0", "1e1%": "above 0"} {
			f.run(t, "block", "org=zoo", "--share", text, "--reason", "r").want(t, 2, want)
		}
		f.run(t, "approvals", "rules", "ask", "loosen", "--share", "1000%").want(t, 2, "above 0, up to 1 or 100%")
		f.run(t, "corrections", "share", "0.5", "c-16", "--reason", "r").want(t, 2, "Put the correction ID before", "try: andon corrections share c-16 0.5")
		f.run(t, "corrections", "links", "delete", "device=d-1", "c-2", "--reason", "r").want(t, 2, "Put the correction ID before", "try: andon corrections links delete c-2 device=d-1")
		f.run(t, "corrections", "extend", "2h", "c-1", "--reason", "r").want(t, 2, "try: andon corrections extend c-1 --for 2h")
		f.on("POST /corrections/sim-large/lift", 404, `{"code":"not_found","detail":"there is no correction \"sim-large\""}`)
		f.on("POST /corrections/c3/lift", 404, `{"code":"not_found","detail":"there is no correction \"c3\""}`)
		f.run(t, "lift", "c3", "--reason", "r").want(t, 1, "Did you mean c-3?", "run: andon corrections")
		f.run(t, "lift", "sim-large", "--reason", "r").want(t, 1, "There is no correction", "run: andon corrections")
		f.run(t, "prohibit", "legal", "--threshold", "high", "--all", "--reason", "r").want(t, 2, `--threshold must be a number, not "high"`, "try: --threshold 0.5")
		f.run(t, "corrections", "suggest", "x", "--apply", "first").want(t, 2, `--apply must be a whole number, not "first"`)
		f.run(t, "stop", "x", "--yes=maybe", "--reason", "r").want(t, 2, "--yes must be true or false")
	})
}

func TestWhatIsWrongWithAListIsSaid(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		file := func(name, text string) string {
			at := filepath.Join(r.dir, name)
			if err := os.WriteFile(at, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			return at
		}
		load := func(args ...string) result {
			return r.as("ann", append([]string{"callers", "lists", "load", "banned", "--reason", "r", "--wait", "0"}, args...)...)
		}
		good, empty := file("good.txt", "u-1\nu-2\n"), file("empty.txt", "\n")
		load(good).want(t, 2, "A new list needs a dimension", "--dimension users")
		load(good, "--dimension", "user").want(t, 2, `"user" is not a kind of entry`, "Use --dimension users")
		load(empty, "--dimension", "users").want(t, 2, "the list has no entries", "field: "+empty, "one entry on each line")
		load(good, "--dimension", "users").want(t, 0, "Added 2")
		load(good, "--dimension", "user").want(t, 2, "--dimension users")
		load(file("table.csv", "a,b\nx,u-1\nx,u-2\n"), "--column", "2").want(t, 0, `warning: ...first row..."b"`, `--column "b"`)
		load(file("table.csv", "a,b\nx,u-1\nx,u-2\n"), "--column", "b").want(t, 0, "first entry in column b is u-1")
	})
}

func TestAskingWhoDecidesNamesWhatTheRulesLeaveOut(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /authority/ask", 200, `{"takes":{"rules":["the-commander-decides"],"roles":["commander"]},"people":["cem"]}`)
		f.run(t, "approvals", "rules", "ask", "decide").wantGolden(t, 0)
	})
}

func TestWhatKeepsAnIncidentOpenIsNotCalledAllowed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /incidents/i-7/close", 409, `{"status":409,"code":"out_of_order","detail":"i-7 cannot be closed yet","allowed":["lift c-4, or name an owner for it"]}`)
		if r := f.run(t, "incidents", "close", "i-7", "resolved", "--text", "done"); !strings.Contains(r.err, "first: lift c-4") {
			t.Errorf("%+v", r)
		}
	})
}
