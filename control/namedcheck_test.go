package control

import (
	"strings"
	"testing"

	"andon/api"
)

// List entries are checked like the values of a scope: an org with other capitals, or an id
// that a spreadsheet has shortened, matches no caller.
func TestEntriesThatReachNobodyAreTold(t *testing.T) {
	w := newWorld(t, nil)
	w.ok(201, "POST", "/keys", `{"org":"acme","tier":"free","attributes":["region=eu"]}`, nil)
	for _, c := range []struct{ dimension, text, code, says string }{
		{"orgs", "ACME\nacme\n", "unknown_caller", `"ACME" (keys have "acme")`},
		{"tiers", "Free\n", "unknown_caller", `keys have "free"`},
		{"attributes", "region=EU\n", "unknown_caller", `keys have "region=eu"`},
		{"keys", "k-9\n", "unknown_caller", `"k-9"`},
		{"users", "4.91712E+11\nu-1\n", "shortened_number", `shortened: 1, such as "4.91712E+11"`},
		{"users", "user_id,n\nu-1,1\n#N/A,2\n#REF!,3\n#N/A,4\nTotal,10\n", "spreadsheet_row", `4, such as "#N/A", "#REF!", "Total"`},
		{"orgs", "acme\n", "", ""},
		{"users", "alice\n1E5\nE+1\ntotally\n", "", ""},
	} {
		v := w.load(201, "l-"+c.dimension+c.code+"?dimension="+c.dimension+"&reason=r", c.text)
		var got []string
		for _, x := range v.Warnings {
			got = append(got, x.Code+": "+x.Detail)
		}
		if all := strings.Join(got, "\n"); !strings.HasPrefix(all, c.code) || !strings.Contains(all, c.says) || c.code == "" && all != "" {
			t.Errorf("%s %q: %s", c.dimension, c.text, all)
		}
	}
	var v api.List
	w.ok(200, "POST", "/lists/l-orgs/add", `{"entries":["Acme"],"reason":"r"}`, &v)
	if len(v.Warnings) != 1 || v.Warnings[0].Code != "unknown_caller" {
		t.Errorf("%+v", v.Warnings)
	}
	if cor := w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["4,91712E+11"]},"reason":"r"}`); len(cor.Warnings) == 0 || cor.Warnings[0].Code != "shortened_number" {
		t.Errorf("%+v", cor.Warnings)
	}
}
