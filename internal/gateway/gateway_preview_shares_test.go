package gateway

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// A preview of a percentage uses the id that the correction will get: so it counts exactly the
// callers that are refused then. End users are an exception, since records only have
// pseudonyms.
func TestPreviewOfAShareIsItsEnforcement(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s, p := startSim(t), newPlane(t)
		g := p.start(s, families)
		refused := func() (n int64) {
			for i := range 60 {
				if send(t, g, "/v1/chat/completions", chat("small", "hi"), "Andon-Org", "acme", "Andon-Key", fmt.Sprint("k-", i)).status != 200 {
					n++
				}
			}
			return n
		}
		refused()
		for _, share := range []string{"0.3", "0.6"} {
			text := fmt.Sprintf(`{"id":"c-%d","kind":"access","params":{"mode":"block"},"scope":{"all":true},"share":%s,"reason":"r"}`, p.revision()+1, share)
			said, err := g.newPreviewer().Preview([]byte(text))
			if err != nil {
				t.Fatal(err)
			}
			id := p.apply(1, text)
			got := refused()
			p.lift(1, id)
			if got == 0 || got == 60 || said.Requests*60 != got*said.Recorded {
				t.Errorf("share %s: the preview says %d of %d calls, %d of 60 are refused", share, said.Requests, said.Recorded, got)
			}
		}
	})
}

// A preview of a pin counts the calls that another version answers after the pin.
func TestPreviewOfAPinIsItsEnforcement(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s, p := startSim(t), newPlane(t)
		g := p.start(s, families)
		model := regexp.MustCompile(`"model":"[^"]*"`)
		answers := func() (by []string) {
			for _, name := range []string{"big", "big-2", "best", "big-2", "big-med", "mid"} {
				a := send(t, g, "/v1/chat/completions", chat(name, "hi"), "Andon-Org", "acme")
				version := strings.Replace(model.FindString(a.body), `"big"`, `"big-1"`, 1) // the version that the name stands for
				by = append(by, fmt.Sprint(a.status, version))
			}
			return by
		}
		before := answers()
		const text = `{"kind":"capability","params":{"pin":"big-1"},"scope":{"models":["big"]},"reason":"r"}`
		said, err := g.newPreviewer().Preview([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		p.apply(1, text)
		other := int64(0)
		for i, by := range answers() {
			if by != before[i] {
				other++
			}
		}
		if other != 2 || said.Changed != other || said.Refused != 0 {
			t.Errorf("the preview says %d changed and %d refused; %d are answered by another version", said.Changed, said.Refused, other)
		}
	})
}
