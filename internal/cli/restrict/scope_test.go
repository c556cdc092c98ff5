package restrict

import (
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"andon/correction"
)

// parseScopes returns the scope and the exception that a command line asks for.
func parseScopes(t *testing.T, line string) (correction.Scope, *correction.Scope, error) {
	t.Helper()
	var flags ScopeFlags
	cmd := &cobra.Command{}
	flags.Add(cmd, "key")
	if err := cmd.ParseFlags(strings.Fields(line)); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return flags.Scopes()
}

func TestScopeFlags_Scope(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]correction.Scope{
		"--all":                               {All: true},
		"--org acme,globex --org initech":     {Orgs: []string{"acme", "globex", "initech"}},
		"--org acme --user u-1":               {Orgs: []string{"acme"}, Users: []string{"u-1"}},
		"--attribute plan=free --app billing": {Attributes: []string{"plan=free", "app=billing"}},
	} {
		got, except, err := parseScopes(t, line)
		if err != nil || except != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v except %+v and the error %v, want %+v", line, got, except, err, want)
		}
	}
}

// Each --except is an alternative, but all conditions inside one must match.
func TestScopeFlags_Exceptions(t *testing.T) {
	t.Parallel()
	acme := []string{"acme"}
	both := []string{"acme", "globex"}
	user := []string{"u-1"}
	for line, want := range map[string]correction.Scope{
		"--except org=acme,globex":                       {Orgs: both},
		"--except org=acme --except org=globex":          {Orgs: both},
		"--except org=acme,globex,user=u-1":              {Orgs: both, Users: user},
		"--except org=acme --except user=u-1":            {Orgs: acme, Or: []correction.Scope{{Users: user}}},
		"--except org=acme,user=u-1 --except org=globex": {Orgs: acme, Users: user, Or: []correction.Scope{{Orgs: []string{"globex"}}}},
		"--except app=billing --except app=search":       {Attributes: []string{"app=billing", "app=search"}},
		"--except app=billing --except attribute=plan=free": {
			Attributes: []string{"app=billing"}, Or: []correction.Scope{{Attributes: []string{"plan=free"}}},
		},
	} {
		_, got, err := parseScopes(t, "--all "+line)
		if err != nil || !reflect.DeepEqual(got, &want) {
			t.Errorf("%s: got %+v and the error %v, want %+v", line, got, err, want)
		}
	}
}

func TestScopeFlags_Invalid(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"":                        "has no scope",
		"--except org=acme":       "has no scope",
		"--all --org acme":        "cannot combine --all",
		"--all --app billing":     "cannot combine --all",
		"--all --except acme":     "Put its type in front",
		"--all --except org=":     "has no value",
		"--all --except ogr=acme": `no condition named "ogr"`,
	} {
		_, _, err := parseScopes(t, line)
		if !isUsageError(err, want) {
			t.Errorf("%q: got %v, want a usage error with %q", line, err, want)
		}
	}
}
