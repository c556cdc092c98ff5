package app

import (
	"net/http"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestABlockOfNoIssuedKeyIsNotEffective(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		var k api.Key
		in.command(in.a.OperatorToken, http.MethodPost, "/keys", `{"org":"globex"}`, &k)
		for _, x := range []struct{ key, state string }{{"k-99", "unknown"}, {k.ID, "effective"}} {
			var c api.Correction
			in.command(in.a.OperatorToken, http.MethodPost, "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"keys":["`+x.key+`"]},"reason":"r"}`, &c)
			var v api.Verified
			in.command(in.a.OperatorToken, http.MethodPost, "/corrections/"+c.ID+"/probe", `{}`, &v)
			if v.State != x.state || v.Effective != 1 || v.Points[0].State != x.state {
				t.Errorf("%s: %+v", x.key, v)
			}
		}
	})
}
