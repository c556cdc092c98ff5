package catalog

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/settings"
)

// buildWith returns a catalog whose model big has these settings.
func buildWith(t *testing.T, version, upstreamModel string, versions ...settings.Version) *Catalog {
	t.Helper()
	source := &Source{Settings: settings.Gateway{
		Upstreams: []settings.Upstream{
			{Name: "sim", Wire: "all", BaseURL: "http://127.0.0.1:1"},
			{Name: "old", Wire: "all", BaseURL: "http://127.0.0.1:2"},
		},
		Models: []settings.Model{{Name: "big", Upstream: "sim", Version: version, UpstreamModel: upstreamModel, Versions: versions}},
	}}
	builder := Builder{Started: &source.Settings, PromptRoom: new(atomic.Int64)}
	k, err := builder.Build(source, nil)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// compileStop returns the policy of a gateway on which one version of big is stopped.
func compileStop(t *testing.T, k *Catalog, version string) *correction.Policy {
	t.Helper()
	stop := &correction.Correction{ID: "c-1", Kind: correction.Stop, Scope: correction.Scope{Models: []string{"big"}, Versions: []string{version}}}
	stop.Params.Level = "L2"
	policy, err := correction.Compile([]correction.Correction{*k.widenStop(stop)})
	if err != nil {
		t.Fatal(err)
	}
	return policy
}

func isStopped(t *testing.T, policy *correction.Policy, m effect.Model) bool {
	t.Helper()
	index, err := effect.IndexByModel(policy)
	if err != nil {
		t.Fatal(err)
	}
	return slices.Contains(index.ListCertain(m), "c-1")
}

func TestStopOfAVersion_CoversEachEntryThatSendsIt(t *testing.T) {
	t.Parallel()
	listed := settings.Version{Version: "big-2"}
	for name, tc := range map[string]struct {
		k    *Catalog
		want bool
	}{
		"listed":                 {buildWith(t, "big-4", "big-2", listed), true},
		"unlisted":               {buildWith(t, "big-4", "big-2"), true},
		"unlabeled":              {buildWith(t, "", "big-2"), true},
		"through a router":       {buildWith(t, "big-4", "globex/big-2"), true},
		"its deployment":         {buildWith(t, "big-4", "blue", settings.Version{Version: "big-2", UpstreamModel: "blue"}), true},
		"only its label":         {buildWith(t, "big-2", "big-4"), true},
		"correct":                {buildWith(t, "big-4", "big-4", listed), false},
		"alias":                  {buildWith(t, "big-4", "big-latest", listed), false},
		"unlabeled alias":        {buildWith(t, "", "prod", listed), false},
		"another deployment":     {buildWith(t, "big-4", "green", settings.Version{Version: "big-2", UpstreamModel: "blue"}), false},
		"same name at a new one": {buildWith(t, "big-4", "blue", settings.Version{Version: "big-2", UpstreamModel: "blue", Upstream: "old"}), false},
	} {
		policy := compileStop(t, tc.k, "big-2")
		if got := isStopped(t, policy, tc.k.Resolve("big").Facts()); got != tc.want {
			t.Errorf("%s: stopped is %t", name, got)
		}
		if got := isStopped(t, policy, tc.k.Evaluated.Model("big")); got != tc.want {
			t.Errorf("%s: as a fallback, stopped is %t", name, got)
		}
	}
}

func TestStopOfAVersion_CoversAListedVersionThatSendsIt(t *testing.T) {
	t.Parallel()
	k := buildWith(t, "big-1", "big-1", settings.Version{Version: "big-4", UpstreamModel: "big-2"})
	policy := compileStop(t, k, "big-2")
	current := k.Resolve("big").Facts()
	pinned, _ := k.Evaluated.Pinned(&current, "big-4")
	if !isStopped(t, policy, k.Resolve("big-4").Facts()) || !isStopped(t, policy, pinned) {
		t.Error("callers can get the stopped version by name or through a pin")
	}
	if isStopped(t, policy, current) {
		t.Error("the current version is stopped too")
	}
}

func TestMislabeledVersion_IsReportedAndRefusedAtAReload(t *testing.T) {
	t.Parallel()
	listed := settings.Version{Version: "big-2"}
	correct := buildWith(t, "big-4", "big-4", listed)
	mislabeled := buildWith(t, "big-4", "big-2", listed)
	if notice := mislabeled.DescribeMisconfigured(); !strings.HasPrefix(notice, "version big-4 of big has the upstream_model big-2") {
		t.Errorf("the notice is %q", notice)
	}
	if notice := correct.DescribeMisconfigured(); notice != "" {
		t.Errorf("a correct entry has the notice %q", notice)
	}
	policy := compileStop(t, correct, "big-2")
	if len(mislabeled.CheckReload(correct, policy)) == 0 {
		t.Error("the reload accepts the mistake")
	}
	if faults := correct.CheckReload(mislabeled, policy); len(faults) > 0 {
		t.Errorf("the reload refuses the repair: %v", faults)
	}
}
