package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

const example = `package example

const wide = 64 > 32

func admit(user *User, calls int) bool {
	if err := check(user); err != nil {
		return false
	}
	return user != nil &&
		calls < user.Limit
}
`

func TestRewriteFile_WrapsEachCondition(t *testing.T) {
	rewritten, mutants, err := rewriteFile("example.go", example, 1)
	if err != nil {
		t.Fatal(err)
	}
	const want = `package example; import mutantprobe "andon/test/mutants/probe"

const wide = 64 > 32

func admit(user *User, calls int) bool {
	if err := check(user); mutantprobe.False(2, mutantprobe.Not(1, err != nil)) {
		return false
	}
	return mutantprobe.Not(3, mutantprobe.True(4, user != nil) &&
		mutantprobe.True(5, mutantprobe.Less(6, calls, user.Limit)))
}
`
	if rewritten != want {
		t.Errorf("got\n%s\nwant\n%s", rewritten, want)
	}
	var changes []string
	for _, m := range mutants {
		changes = append(changes, m.name+" "+m.mutated)
	}
	wantChanges := []string{
		"example.go:6:25:reversed !(err != nil)",
		"example.go:6:25:error false",
		"example.go:9:9:reversed !(user != nil && calls < user.Limit)",
		"example.go:9:9:operand true && calls < user.Limit",
		"example.go:10:3:operand user != nil && true",
		"example.go:10:9:boundary user != nil && calls <= user.Limit",
	}
	if !slices.Equal(changes, wantChanges) {
		t.Errorf("got %q\nwant %q", changes, wantChanges)
	}
}

// The table must follow the files when they move, although only make test-mutants uses it.
func TestSubjects_CanBeRewritten(t *testing.T) {
	t.Chdir("../..")
	w := &workspace{dir: t.TempDir()}
	if err := w.writeOverlay(subjects); err != nil {
		t.Fatal(err)
	}
	for _, s := range subjects {
		if _, err := selectMutants(w.mutants, s.name); err != nil {
			t.Error(err)
		}
	}
}

func TestSelectMutants(t *testing.T) {
	all := []*mutant{
		{name: "gateway/hold.go:1:4:guard", subject: &subject{name: "holds"}},
		{name: "gateway/hold.go:12:4:guard", subject: &subject{name: "holds"}},
		{name: "gateway/limit/limit.go:1:4:guard", subject: &subject{name: "limits"}},
	}
	for only, want := range map[string][]*mutant{
		"":                                  all,
		"holds":                             all[:2],
		"./gateway/limit/":                  all[2:],
		"gateway/hold.go:1":                 all[:1],
		"gateway/hold.go:12:4:guard,limits": all[1:],
		"gateway/hold":                      nil,
	} {
		got, err := selectMutants(all, only)
		if !slices.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("-only %q selects %d mutants, want %d; error: %v", only, len(got), len(want), err)
		}
	}
}

// Shell scripts stand in for test programs.
func TestJudgeMutant_CountsOnlyRepeatableFailures(t *testing.T) {
	for _, c := range []struct {
		name   string
		script string
		caught bool
	}{
		{"fails with the mutant", `[ "$MUTANT_ACTIVE" != 7 ]`, true},
		{"always passes", `true`, false},
		{"always fails", `false`, false},
		{"fails once", `[ -e ran ] || { touch ran; false; }`, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := &workspace{dir: t.TempDir()}
			if _, err := w.runTest(t.Context(), &test{program: "true"}, time.Minute, "UNUSED="); err != nil {
				t.Skip(err)
			}
			script := &test{dir: w.dir, program: filepath.Join(w.dir, "script"), baseline: result{elapsed: time.Minute}}
			if err := os.WriteFile(script.program, []byte("#!/bin/sh\n"+c.script), 0o700); err != nil {
				t.Fatal(err)
			}
			v, err := w.judgeMutant(t.Context(), &mutant{id: 7, triggers: []*test{script}}, 0)
			if err != nil {
				t.Fatal(err)
			}
			if caught := v.caughtBy != nil; caught != c.caught {
				t.Errorf("caught is %t, want %t", caught, c.caught)
			}
		})
	}
}
