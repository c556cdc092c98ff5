package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestPreview_RepeatsTheCommandWithoutPreviewAndToken(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for typed, want := range map[string]string{
			"block --list related org=initech --preview --incident i-1":    "andon block --list related org=initech --incident i-1 --reason TEXT",
			"--token " + token + " block org=acme --preview=true":          "andon block org=acme --reason TEXT",
			"block org=acme --reason --preview --preview --token=" + token: "andon block org=acme --reason --preview",
		} {
			f := newFake(t).on("POST /corrections/preview", 200, `{}`)
			f.run(t, strings.Fields(typed)...).want(t, 0, "next: "+want+"\n")
		}
	})
}

func TestDisable_SuggestsToolPrefix(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		newFake(t).run(t, "disable", "send_email", "sim-large", "--reason", "misuse").want(t, 2, "andon disable tool:send_email sim-large --reason misuse\n")
	})
}

// A missing list would allow every held request, including those that the operator has not seen.
func TestLift_SendsAnEmptyListIfNothingIsHeld(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /holds", 200, `{"holds":[]}`).on("POST /corrections/c-3/lift", 403, `{"code":"forbidden","status":403,"detail":"no"}`)
		f.run(t, "lift", "c-3", "--reason", "r", "--release-held")
		if body := f.sent("POST /corrections/c-3/lift")[0].body; body["release_held"] != true || body["held"] == nil {
			t.Errorf("sent %v", body)
		}
	})
}
