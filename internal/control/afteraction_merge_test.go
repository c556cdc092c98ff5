package control

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestPostmortem_KeepsItsOwnCorrectionsAfterAMerge(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		for _, org := range []string{"acme", "globex"} {
			block := w.create(fmt.Sprintf(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":[%q]},"reason":"r"}`, org))
			w.open(fmt.Sprintf(`{"title":"t","severity":"SEV-4","corrections":[%q]}`, block.ID))
		}
		w.ok(200, "POST", "/after-actions/i-2/findings", `{"origins":["misuse"]}`, nil)
		w.ok(200, "POST", "/incidents/i-2/merge", `{"into":"i-1","reason":"r"}`, nil)

		var merged, whole api.AfterAction
		w.ok(200, "GET", "/after-actions/i-2", "", &merged)
		if len(merged.Restrictions) != 1 || !strings.Contains(merged.Restrictions[0].Text, "c-2") {
			t.Errorf("the postmortem of the merged incident lists %+v", merged.Restrictions)
		}
		w.ok(200, "GET", "/after-actions/i-1", "", &whole)
		if len(whole.Restrictions) != 2 {
			t.Errorf("the postmortem of the remaining incident lists %+v", whole.Restrictions)
		}
	})
}
