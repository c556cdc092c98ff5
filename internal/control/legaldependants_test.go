package control

import (
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestALegalOrderIsMetByAStopWithThoseOfItsDependants(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.rules(anybodyAlone, holdDown)
		w.ok(201, "POST", "/legal-orders", `{"issuer":"Example Authority","basis":"Act","deadline":"2020-01-15T12:00:00Z","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"text":"x"}`, nil)
		var done api.Complied
		if w.ok(200, "POST", "/legal-orders/lo-1/comply", `{}`, &done); len(done.Order.Corrections) < 2 || done.Order.Differs {
			t.Fatal(jsonText(done))
		}
		w.ok(200, "POST", "/corrections/"+done.Correction+"/except", `{"except":{"orgs":["initech"]},"reason":"r"}`, nil)
		var v api.LegalOrder
		if w.ok(200, "GET", "/legal-orders/lo-1", "", &v); !v.Differs {
			t.Errorf("another org is spared: %s", jsonText(v))
		}
	})
}
