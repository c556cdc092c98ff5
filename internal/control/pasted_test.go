package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// A key's secret in place of its id selects the key, and is neither stored nor shown.
func TestSecretOfAKeyNamesTheKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		var k api.Key
		w.ok(201, "POST", "/keys", `{"org":"acme"}`, &k)
		g.next()
		secret := k.Secret
		v := w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"keys":["` + secret + `"]},"reason":"` + secret + ` leaked"}`)
		if len(v.Scope.Keys) != 1 || v.Scope.Keys[0] != k.ID || v.Reason != k.ID+" leaked" {
			t.Errorf("%+v", v.Correction)
		}
		if len(v.Warnings) == 0 || v.Warnings[0].Code != "secret_given" || !strings.Contains(v.Warnings[0].Detail, k.ID) {
			t.Errorf("%+v", v.Warnings)
		}
		v = w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"all":true},"except":{"keys":["` + secret + `"],"or":[{"when":"key == \"` + secret + `\""}]},"reason":"r"}`)
		if v.Except.Keys[0] != k.ID || v.Except.Or[0].When != `key == "k-1"` {
			t.Errorf("%+v", v.Except)
		}
		var p api.Preview
		w.ok(200, "POST", "/corrections/preview", `{"kind":"access","params":{"mode":"block"},"scope":{"keys":["`+secret+`"]},"reason":"r"}`, &p)
		if len(p.Warnings) == 0 || p.Warnings[0].Code != "secret_given" {
			t.Errorf("%+v", p.Warnings)
		}
		for _, body := range []string{
			`{"kind":"access","params":{"mode":"block"},"scope":{"keys":["` + secret[:40] + `"]},"reason":"r"}`,
			`{"kind":"access","params":{"mode":"block"},"scope":{"when":"key == '` + secret[:40] + `'"},"reason":"r"}`,
		} {
			if p := w.bad(422, "invalid_field", "POST", "/corrections", body); strings.Contains(p.Detail+p.Hint+p.Field, secret[:40]) || !strings.Contains(p.Detail, "an API key secret") {
				t.Errorf("%+v", p)
			}
		}
		if p := w.bad(404, "not_found", "DELETE", "/keys/"+secret[:40]+"?reason=r", ""); strings.Contains(p.Detail, secret[:40]) {
			t.Errorf("%+v", p)
		}
		l := w.load(201, "stolen?dimension=keys&reason=r", secret+"\n")
		if l.Load.First != k.ID || len(l.Warnings) == 0 || l.Warnings[0].Code != "secret_given" || w.on("stolen", k.ID) != k.ID {
			t.Errorf("%+v %+v %q", l.Load, l.Warnings, w.on("stolen", k.ID))
		}
		for path, body := range map[string]string{"PUT /lists/x?dimension=keys&reason=r": secret[:40], "PUT /lists/x?dimension=users&reason=r": secret,
			"POST /lists/stolen/add": `{"entries":["` + secret[:40] + `"],"reason":"r"}`} {
			method, path, _ := strings.Cut(path, " ")
			if p := w.bad(422, "invalid_field", method, path, body); strings.Contains(p.Detail, secret[:40]) || !strings.Contains(p.Detail, "an API key secret") {
				t.Errorf("%s: %+v", path, p)
			}
		}
		var gone api.Key
		w.ok(200, "DELETE", "/keys/"+secret+"?reason="+secret, "", &gone)
		if gone.ID != k.ID || gone.RevokedAt.IsZero() {
			t.Errorf("%+v", gone)
		}
		must(t, w.log.Read(t.Context(), 0, w.log.Size(), func(e ledger.Entry) error {
			if strings.Contains(string(e.Body), secret[:40]) {
				t.Errorf("the ledger holds it: %s", e.Body)
			}
			return nil
		}))
		if strings.Contains(w.logs.String(), secret[:40]) {
			t.Error("the log holds it")
		}
	})
}

// Repeated spaces in a filter's text are merged, since nobody would see them.
func TestTextsOfAFilterHaveSingleBlanks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		filter := func(more string) []string {
			return w.create(`{"kind":"capability","params":{"filter":{"direction":"output","detector":"patterns","patterns":["top  secret","a \t b"],"action":"cut"` + more + `}},"scope":{"all":true},"reason":"r"}`).Params.Filter.Patterns
		}
		if got := filter(""); got[0] != "top secret" || got[1] != "a b" {
			t.Errorf("%q", got)
		}
		if got := filter(`,"exact":true`); got[0] != "top  secret" {
			t.Errorf("%q", got)
		}
	})
}
