package cli

import (
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
)

// Output that depends on the identity of callers shows for how much of the traffic it is known.
func TestACommandSaysHowMuchOfTheTrafficIsKnown(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const cover = `{"live_streams":2,"unknown":[],"coverage":{"basis":"recorded traffic and running requests","points":2,"answered":1,"recorded":1200,"lost":0,"records":[],"notes":[],
		"dimensions":[{"dimension":"countries","unknown":756,"share":0.63,"rule":"refused"},{"dimension":"use_cases","unknown":0,"share":0,"rule":"excluded"}]}}`
		const want = `63.0%...no known country...refused...Only 1 of 2 connected gateways...`
		f := accepted(t).on("POST /corrections/preview", 200, cover)
		f.run(t, "allow-only", "country=de", "--reason", "r").want(t, 0, want)
		f.run(t, "block", "--all", "--except", "org=acme", "--reason", "r").want(t, 0, want)
		if r := f.run(t, "stop", "sim-large", "--reason", "r"); strings.Contains(r.out, "recent requests") {
			t.Errorf("a stop of a model rests on nothing that can be unknown: %s", r.out)
		}
		r := runWith(t, term.Env{Args: []string{"allow-only", "country=de", "--reason", "r", "--server", f.URL, "--token", token}, Stdin: strings.NewReader("n\n"), Interactive: true})
		if r.want(t, 1); !wordstest.Contains(r.err, want+"\n") {
			t.Errorf("the question says nothing of it: %q", r.err)
		}
		none := accepted(t).on("POST /corrections/preview", 200, `{"unknown":[],"coverage":{"basis":"running requests","points":1,"answered":1,"recorded":0,"lost":0,"records":[],"notes":[],"dimensions":[]}}`)
		none.run(t, "allow-only", "country=de", "--reason", "r").wantGolden(t, 0)
	})
}
