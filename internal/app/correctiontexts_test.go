package app

import (
	"cmp"
	"reflect"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// Each text that an operator can give a correction has a flag of the same name, and is shown by the
// API, the command line and the console. The test finds new fields by itself.
func TestEveryTextOfACorrectionIsShown(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.command(in.a.OperatorToken, "POST", "/incidents", `{"title":"wrong doses"}`, nil)
		valid := map[string]string{"incident": "i-1", "fallback": "sim-small", "ticket": "https://tickets.example/7"} // where not any text will do
		texts, args := map[string]string{}, []string{"stop", "sim-large", "--yes"}
		for field := range reflect.TypeFor[api.NewCorrection]().Fields() {
			if field.Type == reflect.TypeFor[string]() && field.Name != "InsteadOf" { // Only spend limits take that one.
				name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
				texts[name] = cmp.Or(valid[name], "text-of-"+name)
				args = append(args, "--"+strings.ReplaceAll(name, "_", "-"), texts[name])
			}
		}
		t.Log("each text needs a flag of its name, and a value in valid if not any text will do, such as a URL")
		in.printed(args...)

		_, _, page := in.window(in.a.control.LocalLink(firstOperator, false)).send("GET", "/corrections/c-1", nil)
		for where, shown := range map[string]string{
			"the API":                      in.printed("corrections", "c-1", "-o", "json"),
			"andon corrections c-1":        in.printed("corrections", "c-1"),
			"the console's page about c-1": page,
		} {
			for name, text := range texts {
				if !strings.Contains(shown, text) {
					t.Errorf("%s does not show %s", where, name)
				}
			}
		}
	})
}
