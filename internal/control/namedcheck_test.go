package control

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// List entries are checked like the values of a scope: an org with other capitals, or an id
// that a spreadsheet has shortened, matches no caller.
func TestEntriesThatReachNobodyAreTold(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.ok(201, "POST", "/keys", `{"org":"acme","tier":"free","attributes":["region=eu"]}`, nil)
		for _, c := range []struct{ dimension, text, code, says string }{
			{"orgs", "ACME\nacme\n", "unknown_caller", `"ACME" (existing API keys have "acme")`},
			{"tiers", "Free\n", "unknown_caller", `keys have "free"`},
			{"attributes", "region=EU\n", "unknown_caller", `keys have "region=eu"`},
			{"keys", "k-9\n", "unknown_caller", `"k-9"`},
			{"users", "4.91712E+11\nu-1\n", "shortened_number", `shortened (1 in total), such as "4.91712E+11"`},
			{"users", "user_id,n\nu-1,1\n#N/A,2\n#REF!,3\n#N/A,4\n", "spreadsheet_row", `(3 in total), such as "#N/A", "#REF!"`},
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
	})
}

func TestListMistakesAreNamed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		has := func(warnings []api.Warning, code, says string) {
			t.Helper()
			if !slices.ContainsFunc(warnings, func(x api.Warning) bool { return x.Code == code && strings.Contains(x.Detail, says) }) {
				t.Errorf("no %s with %q: %+v", code, says, warnings)
			}
		}
		const users = "?dimension=users&reason=r&format=auto"
		has(w.load(201, "sheet"+users, "user,n\n=\"00417\",1\n'00417,2\n491712345678.0,3\nv1.0,4\n").Warnings, "spreadsheet_row", `(3 in total), such as ="00417"`)
		has(w.load(201, "cell"+users, "user,n\nu-1,1\nu-2; u-3,2\n").Warnings, "spreadsheet_row", `"u-2; u-3" on line 3`)
		has(w.load(201, "comma"+users, "user,n\n\"Smith, Anna\",1\n").Warnings, "spreadsheet_row", "If that is wrong")
		for name, text := range map[string]string{"only": "user_id\n", "mail": "Email\r\n"} {
			has(w.load(201, name+users, text).Warnings, "list_header", "only entry")
		}
		if v := w.load(201, "grouped"+users, "user,n\n\"1,234,567\",1\n"); len(v.Warnings) != 1 || !strings.Contains(v.Warnings[0].Detail, "line 2 of the file seem to have thousands separators") {
			t.Errorf("thousands separators: %+v", v.Warnings)
		}
		has(w.load(201, "same"+users, "user,n\nyes,1\nyes,2\nno,3\nyes,4\n").Warnings, "list_header", "most rows (3)")
		has(w.load(201, "head"+users, "Benutzer\nu-1\nu-2\n").Warnings, "list_header", `--column "Benutzer"`)
		if v := w.load(201, "total"+users, "org,user\nacme,u-1\nacme,u-2\nTotal,2\n"); len(v.Warnings) != 1 || !strings.Contains(v.Warnings[0].Detail, "line 4") {
			t.Errorf("totals: %+v", v.Warnings)
		}
		has(w.load(201, "one"+users, "id,user,org\n7,u-1,acme\n9,u-2,acme\n3,u-3,\n").Warnings, "other_orgs", "line 4")

		w.load(201, "banned"+users, "alice\n")
		cor := w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"lists":["banned"]},"reason":"r"}`)
		for _, text := range []string{"ALICE\n", "alice\n"} {
			if l := w.load(200, "banned"+users, text).Load; l.Added != 0 || l.Removed != 0 {
				t.Errorf("%q: %+v", text, l)
			}
		}
		for _, verb := range []string{"remove", "add"} {
			for entry, plain := range map[string]string{"u-6,u-7": "(u-6 u-7)", "user=u-8": "(u-8)", "1,234,567": "1234567"} {
				var v api.List
				w.ok(200, "POST", "/lists/banned/"+verb, `{"entries":["`+entry+`"],"reason":"r"}`, &v)
				has(v.Warnings, "unknown_value", plain)
			}
		}

		var p api.Problem
		w.ok(422, "POST", "/corrections/"+cor.ID+"/except", `{"except":{"users":["alice"]},"from_scope":true,"reason":"r"}`, &p)
		if !strings.Contains(p.Hint, "lists remove banned alice") {
			t.Errorf("%+v", p)
		}
		var v api.Correction
		w.ok(200, "POST", "/corrections/"+cor.ID+"/except", `{"except":{"users":["alice"]},"reason":"r"}`, &v)
		has(v.Warnings, "claimed_user", "lists remove banned alice --stay-off")
	})
}

func TestALoadNamesTheLinesThatMatchNoCaller(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		const stray = "u-1\tx\n\nu-2\t\"best\nu-3\tx\nu-4\tsize 5\"\nu-5\tx\n"
		for i, c := range []struct{ query, text, code, says string }{
			{"format=auto", "user_id\tnote\n" + stray, "list_table", "(5, 6)"},
			{"column=1", stray, "list_table", "(4, 5)"},
			{"format=auto", "user_id,n,note\r\nu-1,1,\"a\r\nu-2,2,b\"\r\n", "list_table", "line 3 "},
			{"format=auto", "user_id,n,note\nu-1,1,\"spam, twice\nand again, today\nsee ticket\"\nu-2,2,b\n", "", ""},
			{"format=auto", "user_id,n\n'00417,1\n'+4915112345678,2\n'-x9Qk,3\n't Hooft,4\n", "spreadsheet_row", "(3 in total), such as"},
			{"format=auto", "org,n,user_id\nacme,1,u-1\nacme,31,u-2\nTotal,32,\n", "spreadsheet_row", "line 4"},
			{"format=lines", "u-1\n\"Müller, Anna\"\n", "list_table", "line 2 "},
			{"format=auto", "user_id,n\nu-1,1\n,2\n,\n ,3\n", "spreadsheet_row", "(3, 5)"},
		} {
			got := w.load(201, "l"+string(rune('a'+i))+"?dimension=users&reason=r&"+c.query, c.text).Warnings
			if c.code == "" && len(got) > 0 || c.code != "" && (len(got) != 1 || got[0].Code != c.code || !strings.Contains(got[0].Detail, c.says)) {
				t.Errorf("%q: %s", c.text, jsonText(got))
			}
		}

		text := numbered(1, 30) + "\"Müller, Anna\"\n"
		if p := w.bad(422, "invalid_field", "PUT", "/lists/one?dimension=users&reason=r&format=auto", text); !strings.Contains(p.Hint, "--column 1") || !strings.Contains(p.Hint, "header") || strings.Contains(p.Hint, "--lines") {
			t.Errorf("%+v", p)
		}
		if v := w.load(201, "one?dimension=users&reason=r&format=auto&column=1", text); v.Load.Last != "Müller, Anna" || len(v.Warnings) != 1 || !strings.Contains(v.Warnings[0].Detail, "If that is wrong") {
			t.Error(jsonText(v))
		}
		w.ok(200, "POST", "/lists/one/remove", `{"entries":["u-2","u-4"],"reason":"r","stay_off":true}`, nil)
		for text, lines := range map[string]string{numbered(1, 5): "(2, 4)", "user_id\n" + numbered(1, 5): "(3, 5)"} {
			if got := w.load(200, "one?reason=r&format=auto", text).Warnings; len(got) != 1 || got[0].Code != "list_back" || !strings.Contains(got[0].Detail, lines) {
				t.Errorf("%q: %s", text, jsonText(got))
			}
		}
	})
}
