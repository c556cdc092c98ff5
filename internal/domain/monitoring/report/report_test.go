package report

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestCheck(t *testing.T) {
	s := Submission{Text: " one\r\ntwo\xff ", Model: " sim-\n large "}
	if f := s.Check(); f != nil || s.Kind != Public || s.Topic != "other" || s.Text != "one\ntwo\uFFFD" || s.Model != "sim- large" {
		t.Errorf("%+v: %v", s, f)
	}
	long := strings.Repeat("<", MaxLine+1)
	for field, s := range map[string]Submission{
		"kind":    {Kind: "<b>", Words: Words{Text: "x"}},
		"topic":   {Topic: "<b>", Words: Words{Text: "x"}},
		"text":    {Words: Words{Text: " \n"}},
		"model":   {Words: Words{Text: "x", Model: long}},
		"request": {Words: Words{Text: "x", Request: long}},
		"contact": {Words: Words{Text: "x"}, Contact: long},
	} {
		if f := s.Check(); f == nil || f.Field != field || strings.Contains(f.Detail, "<") {
			t.Errorf("%s: %v", field, f)
		}
	}
	s.Text = strings.Repeat("a", MaxText+1)
	if f := s.Check(); f == nil || !strings.Contains(f.Detail, "20001 bytes") {
		t.Errorf("a long text: %v", f)
	}
}

func TestReceipts(t *testing.T) {
	s, other, nonce := Submission{Text: "one"}, Submission{Text: "two"}, NewNonce()
	r := s.Receipt(nonce)
	if !regexp.MustCompile(`^([0-9A-Z]{4}-){5}[0-9A-Z]{4}$`).MatchString(string(r)) {
		t.Fatal(r)
	}
	if s.Receipt(nonce) != r || s.Receipt(NewNonce()) == r || other.Receipt(nonce) == r {
		t.Error("a receipt has to depend on the nonce and the report, and on nothing else")
	}
	if first, second := s.Receipt("short"), s.Receipt("short"); first == second {
		t.Error("a short nonce gives a receipt that can be guessed")
	}

	var k Book
	b := Received{ID: r.ID(), Receipt: r.Hash(), Case: "t-1"}
	apply, err := k.Fold(7, time.Time{}, b)
	if err != nil {
		t.Fatal(err)
	}
	apply()
	copied := Receipt(" " + strings.NewReplacer("-", " ", "0", "o", "1", "l").Replace(strings.ToLower(string(r))) + "\n")
	if got := k.Find(copied); got == nil || got.Entry != 7 {
		t.Errorf("%q does not find the report of %q", copied, r)
	}
	for _, wrong := range []Receipt{"", Receipt(r.ID()), Receipt(r.Hash()), r[:len(r)-1]} {
		if k.Find(wrong) != nil {
			t.Errorf("%q finds a report", wrong)
		}
	}
	if _, err := k.Fold(8, time.Time{}, b); err == nil {
		t.Error("the same report was accepted twice")
	}
}
