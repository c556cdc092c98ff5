package integration

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/ops"
)

// must ends the test if there is an error.
func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// require returns the value of a call that must succeed.
func require[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// expectTexts fails the test unless an output has all the texts.
func expectTexts(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			t.Errorf("want %q in:\n%s", text, output)
		}
	}
}

// runCommand returns the output of a command that must succeed.
func runCommand(t *testing.T, in *apptest.Installation, args ...string) string {
	t.Helper()
	output, code := in.RunCommand(args...)
	if code != 0 {
		t.Fatalf("andon %s: %s", strings.Join(args, " "), output)
	}
	return output
}

const adminPassword = "correct horse battery staple"

// verifyIdentity lets the administrator erase users.
func verifyIdentity(t *testing.T, in *apptest.Installation) {
	t.Helper()
	_, err := ops.Do(t.Context(), in.Operator, ops.Send(ops.SetPassword, api.NewPassword{Password: adminPassword}))
	must(t, err)
	stepUp(t, in)
}

// stepUp enters the password that verifyIdentity has set.
func stepUp(t *testing.T, in *apptest.Installation) {
	t.Helper()
	_, err := ops.Do(t.Context(), in.Operator, ops.Send(ops.StepUp, api.StepUp{Password: adminPassword}))
	must(t, err)
}

// createOperatorToken enrolls a new operator, and returns the token.
func createOperatorToken(t *testing.T, in *apptest.Installation, name, role string) string {
	t.Helper()
	invited, err := ops.Do(t.Context(), in.Operator, ops.Send(ops.CreateOperator, api.NewOperator{Name: name, Role: role}))
	must(t, err)
	client := *in.Operator
	client.Token = invited.Token
	enrolled, err := ops.Do(t.Context(), &client, ops.Call(ops.EnrollOperator))
	must(t, err)
	return enrolled.Token
}
