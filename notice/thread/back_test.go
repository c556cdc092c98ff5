package thread

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/notice"
)

func TestATextSaysHowFarAccessIsBack(t *testing.T) {
	s := newStory(t)
	r := s.stop("large", "globex")
	r.Instead, r.Returned = []string{"small"}, []correction.Clause{{Scope: correction.Scope{Orgs: []string{"globex"}}}}
	if f := s.Fields(notice.Dependants, notice.Update, s.Restrictions, nil); len(f.Instead) > 0 || !strings.Contains(f.What[0], "restriction (the model is stopped) is suspended") || strings.Contains(f.What[0], "access") {
		t.Errorf("%+v", f)
	}
	r.Returned[0].Scope.Orgs = []string{"acme"}
	if f := s.Fields(notice.Dependants, notice.Update, s.Restrictions, nil); !strings.Contains(f.What[0], "still applies") {
		t.Errorf("%+v", f)
	}
	r.Returned, r.Withdrawn = nil, true
	if f := s.Fields(notice.Dependants, notice.Update, s.Restrictions, nil); len(f.Instead) != 1 || !strings.Contains(f.What[0], "taken back") || strings.Contains(strings.ToLower(f.What[0]), "access") { // globex never had it back
		t.Errorf("%+v", f)
	}
}
