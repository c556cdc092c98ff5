package measures

import (
	"fmt"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/control/state"
)

func TestQuestionsCoverTheScope(t *testing.T) {
	many := `"u0"`
	for i := range maxAsks {
		many += fmt.Sprintf(`,"u%d"`, i+1)
	}
	const block = `"kind":"access","params":{"mode":"block"},"reason":"r",`
	for body, want := range map[string]string{
		block + `"scope":{"all":true}`:                                                                         "// exact",
		block + `"scope":{"models":["a","b"],"orgs":["acme"]}`:                                                 "a/acme/ b/acme/ exact",
		block + `"scope":{"orgs":["acme"],"users":["u1"]}`:                                                     "/acme/u1 exact",
		block + `"scope":{"keys":["k-1"],"users":["u1"]}`:                                                      "//k-1",
		block + `"scope":{"models":["a"],"countries":["DE"]}`:                                                  "a//",
		block + `"scope":{"models":["a"]},"except":{"orgs":["acme"]}`:                                          "a//",
		block + `"scope":{"models":["a"],"users":[` + many + `]}`:                                              "a//",
		`"kind":"access","params":{"mode":"allow_only"},"reason":"r","scope":{"models":["a"],"orgs":["acme"]}`: "a//",
	} {
		cor, err := correction.Parse([]byte("{" + body + "}"))
		if err != nil {
			t.Fatal(body, err)
		}
		asks, exact := questions(&cor)
		var got []string
		for _, a := range asks {
			got = append(got, a.Model+"/"+a.Org+"/"+a.Who)
		}
		if exact {
			got = append(got, "exact")
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %v, want %s", body, got, want)
		}
	}
}

func TestAStopThatWasSplitIsCountedExactly(t *testing.T) {
	s := state.New()
	s.Insert(&state.Record{ID: "c-2", Scope: correction.Scope{Orgs: []string{"globex"}}})
	for spared, want := range map[string]bool{"globex": true, "acme globex": false} {
		r := &state.Record{Held: []string{"c-2"}, Kind: correction.Stop, Scope: correction.Scope{Models: []string{"a"}}, Except: &correction.Scope{Orgs: strings.Fields(spared)}}
		if _, exact := questions(Unsplit(s, r)); exact != want {
			t.Errorf("except %s: exact is %v", spared, exact)
		}
	}
}
