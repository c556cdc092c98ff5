package thread

import (
	"reflect"
	"testing"
	"time"

	"andon/internal/domain/execution/notice"
)

func TestShow_OnlyWhatTheTextHas(t *testing.T) {
	t.Parallel()
	s := newStory(t)
	r := s.stop("large")
	r.ExpiresAt, r.Instead = s.now().Add(time.Hour), []string{"small"}
	f := s.Fields(notice.Public, notice.First, s.Restrictions, nil)
	lines := []notice.Line{{Text: "large: the model is stopped", Corrections: []string{r.ID}}}
	for template, want := range map[string]notice.Shown{
		Builtin(notice.Public, notice.First).Text:  {Lines: lines, HasEnd: true, Until: r.ExpiresAt, Instead: r.Instead, Reason: r.PublicReason},
		"Affected: {{.What}}. Back by {{.Until}}.": {Lines: lines, HasEnd: true, Until: r.ExpiresAt},
		"Some calls fail.":                         {},
	} {
		text, err := notice.Render(template, &f)
		if err != nil {
			t.Fatal(err)
		}
		got := Show(notice.Public, s.Restrictions, &f, text)
		want.Facts = digestFacts(s.Restrictions)
		want.Sentences = true
		if !reflect.DeepEqual(*got, want) {
			t.Errorf("%q shows %+v, want %+v", text, *got, want)
		}
	}
}

func TestDue_AfterRewording(t *testing.T) {
	t.Parallel()
	s := newStory(t)
	r := s.stop("large")
	s.texts()
	for _, h := range s.told { // as if a release with other wording had written the notices
		h.situation, h.Notice.Situation, h.Notice.Text = "other", "other", "Other words."
		h.Notice.Shown.Lines[0].Text = "other words"
	}
	s.due()

	r.ExpiresAt, r.Changed = s.now().Add(time.Hour), s.now()
	due := Due(&s.Situation, s.told)
	if len(due) == 0 {
		t.Fatal("no update is due after the end has changed")
	}
	for _, m := range due {
		f := s.Fields(m.Audience, m.Kind, m.Restrictions, m.Before)
		if got := s.changes(m.Audience, m.Restrictions, &f, m.Before, false); len(got) != 1 {
			t.Errorf("changes for %s = %q, want only the new end", m.Audience, got)
		}
	}
}
