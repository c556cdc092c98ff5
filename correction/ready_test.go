package correction

import (
	"testing"
	"time"
)

func TestReady_Validation(t *testing.T) {
	for params, wantField := range map[string]string{
		`"ready":["sql"]`: "",
		`"ready":["git"],"filter":{"action":"hold","patterns":["a"]}`: "",
		`"ready":[]`:                                      "params.ready",
		`"ready":["sql","Git"]`:                           "params.ready[1]",
		`"ready":["sql"],"disable":["tools"]`:             "params.ready",
		`"ready":["sql"],"filter":{"detector":"secrets"}`: "params.ready",
		`"ready":["sql"],"filter":{"exact":true}`:         "params.filter.exact",
		`"ready":["sql"],"filter":{"direction":"input"}`:  "params.filter.direction",
		`"ready":["sql"],"filter":{"in":["text"]}`:        "params.filter.in",
		`"ready":["sql"],"filter":{"action":"drop"}`:      "params.filter.action",
	} {
		c, err := Parse([]byte(`{"kind":"capability","scope":{"all":true},"reason":"r","params":{` + params + `}}`))
		if err != nil {
			t.Fatal(err)
		}
		gotField := ""
		if err := c.Validate(time.Time{}); err != nil {
			gotField = err.(*FieldError).Field
		}
		if gotField != wantField {
			t.Errorf("%s: got an error in %q, want one in %q", params, gotField, wantField)
		}
	}
}
