package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestABlockOfNoIssuedKeyIsNoReasonToMarkAnIncidentContained(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		k := w.key(`{"org":"acme"}`)
		w.open(`{"title":"x"}`)
		for _, x := range []struct{ scope, next string }{
			{`"keys":["k-99"]`, "keys list"}, {`"keys":["` + k + `"],"orgs":["globex"]`, "keys list"}, {`"keys":["k-98","` + k + `"]`, "contained"},
		} {
			w.create(`{"kind":"access","params":{"mode":"block"},"scope":{` + x.scope + `},"incident":"i-1","reason":"r"}`)
			var v api.Incident
			if w.ok(200, "GET", "/incidents/i-1", "", &v); !strings.HasSuffix(v.NextCommand, x.next) {
				t.Errorf("%s: %s", x.scope, v.NextStep)
			}
		}
	})
}
