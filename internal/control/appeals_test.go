package control

import (
	"strconv"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/recovery/appeal"
	"andon/internal/lib/testx/bubble"
)

// submitAppeal sends an appeal as the form does, and returns its id.
func (w *world) submitAppeal(text string) (id string, err error) {
	s := appeal.Submission{Request: "r-00000000-1", Text: text, Contact: "secret-contact"}
	if fault := s.Check(); fault != nil {
		w.t.Fatal(fault)
	}
	reference := s.Reference("")
	return appeal.ID(reference), w.c.Appeals().Submit(w.t.Context(), &s, reference)
}

func (w *world) appeal(id string) (v api.Appeal) {
	w.t.Helper()
	w.ok(200, "GET", "/appeals/"+id, "", &v)
	return v
}

func TestWordsOfAppellantsCanBeErased(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		id, err := w.submitAppeal("secret-text")
		must(t, err)
		v := w.appeal(id)
		if v.Text != "secret-text" || v.Contact != "secret-contact" {
			t.Fatalf("%+v", v)
		}
		for _, commitment := range v.Personal {
			w.prove(w.token)
			w.ok(200, "POST", "/personal/"+commitment+"/erase", `{"reason":"asked for"}`, nil)
		}
		w.restart()
		if v := w.appeal(id); strings.Contains(jsonText(v), "secret-") || len(v.Erased) != 2 || v.Status != appeal.Waiting {
			t.Errorf("%+v", v)
		}
	})
}

func TestRetentionErasesOnlyDecidedAppeals(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := retaining(t, alone, "incidents 30d")
		decided, err := w.submitAppeal("secret-one")
		must(t, err)
		waiting, err := w.submitAppeal("secret-two")
		must(t, err)
		w.ok(200, "POST", "/appeals/"+decided+"/decide", `{"outcome":"upheld","reason":"r"}`, nil)
		w.later(31 * aDay)
		w.erases("incidents", 1)
		w.eventually(func() bool { return !strings.Contains(jsonText(w.appeal(decided)), "secret-") })
		if v := w.appeal(waiting); v.Text != "secret-two" {
			t.Errorf("%+v", v)
		}
	})
}

func TestWaitingAppealsAreBounded(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		var last string
		for i := range 2000 {
			id, err := w.submitAppeal(strconv.Itoa(i))
			must(t, err)
			last = id
		}
		if _, err := w.submitAppeal("one more"); err == nil {
			t.Fatal("an appeal beyond the bound was stored")
		}
		w.ok(200, "POST", "/appeals/"+last+"/decide", `{"outcome":"upheld","reason":"r"}`, nil)
		_, err := w.submitAppeal("one more")
		must(t, err)
	})
}
