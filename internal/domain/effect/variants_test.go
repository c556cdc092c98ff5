package effect

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestListAcknowledgements(t *testing.T) {
	t.Parallel()
	policy := worldWith(t, testModels, prohibitOn+onAll, acknowledgeOn+onAll, acknowledgeOn+onAll+inShadow).Policy
	got := ListAcknowledgements(policy)
	if len(got) != 1 || got[0].ID != "c-2" {
		t.Errorf("got %+v, want only c-2", got)
	}
}

func TestRedactsResponses(t *testing.T) {
	t.Parallel()
	redact := strings.Replace(filterOn, "block", "redact", 1) + onAll
	for body, want := range map[string]bool{
		redact:            true,
		redact + inShadow: false,
		strings.Replace(redact, "both", "input", 1): false,
		filterOn + onAll: false,
		stop + onAll:     false,
	} {
		worldWith(t, testModels, body).Policy.Each(func(r *correction.Rule) bool {
			checkEqual(t, body, RedactsResponses(r), want)
			return true
		})
	}
}

func TestMaskUsers(t *testing.T) {
	t.Parallel()
	withStage := func(fields string) string {
		return stop + onAll + `,"returned":[{"stage":"s","seed":"x","scope":` + fields + `}]`
	}
	const plain, masked = `{"users":["U-1"]}`, `{"users":["U-1","masked-u-1"]}`
	for _, tc := range []struct{ name, body, want string }{
		{"no users", block + onAcme, ""},
		{"the scope", block + plain, block + masked},
		{"an exception", block + onAll + except + plain, block + onAll + except + masked},
		{"a stage", withStage(plain), withStage(masked)},
		{"a share of users", withStage(onAll + forHalf), stop + onAll},
		{"a share that names its subject", withStage(onAll + forHalf + `,"by":"user"`), stop + onAll},
		{"a share of orgs", withStage(onAll + forHalf + `,"by":"org"`), ""},
		{"a share of all", withStage(onAll + `,"share":1`), ""},
	} {
		policy := worldWith(t, testModels, tc.body).Policy
		got, err := MaskUsers(policy, nil, func(user string) string { return "masked-" + user })
		if err != nil {
			t.Fatalf("%s: %v", tc.name, err)
		}
		if tc.want == "" {
			checkEqual(t, tc.name+", same policy", got == policy, true)
			continue
		}
		got.Each(func(r *correction.Rule) bool {
			checkEqual(t, tc.name, r.Correction, parsed(t, "c-1", tc.want))
			return true
		})
	}
}
