//go:build slow

package app

import (
	"strings"
	"testing"
	"time"
)

// The test mostly waits, because a gateway takes one sample a second.
func TestChanges_AGatewayDetectsANewPrompt(t *testing.T) {
	t.Parallel()
	in := install(t)
	for i := 0; !strings.Contains(in.fetch("/changes"), "1 line added, 1 removed"); i++ {
		if i == 600 {
			t.Fatal("no change was reported")
		}
		line := []string{"Be kind.", "Be blunt."}[min(i/80, 1)]
		in.do("POST", in.a.GatewayURL()+"/v1/responses", in.d.CallerKey, `{"model":"sim-large","input":"hi","instructions":"Help.\n`+line+`"}`)
		time.Sleep(time.Second / 2)
	}
	in.expectChanges("?model=sim-large", "prompt")
	in.expectChanges("?model=sim-small", "")
}
