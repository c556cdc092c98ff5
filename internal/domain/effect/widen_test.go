package effect

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/order"
)

func TestOtherNames(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		block + `{"models":["old"]}`:                                 "big",
		block + `{"when":"model == 'old'"}`:                          "big",
		block + `{"models":["old"]}` + except + `{"models":["old"]}`: "",
		block + onAcme:            "",
		block + `{"models":[""]}`: "",
	} {
		var got []string
		for _, other := range linkedModels().OtherNames(parsed(t, "c-1", body)) {
			got = append(got, other.Model.Name)
		}
		checkEqual(t, body, strings.Join(got, " "), want)
	}
}

func TestWidenStop_AddsAVersionToAListOfVersions(t *testing.T) {
	t.Parallel()
	got := linkedModels().WidenStop(parsed(t, "c-1", stop+`{"models":["old"],"versions":["old-latest"]}`))
	checkEqual(t, "the scope", &got.Scope, parseScope(t, `{"models":["old","big"],"versions":["old-latest","big-1"]}`))
}

func TestWidenStop_NeverMakesAStopInvalid(t *testing.T) {
	t.Parallel()
	c := parsed(t, "c-1", stop+`{"models":["old"]}`)
	c.Scope.When = "stream" + strings.Repeat(" ", correction.MaxWhenBytes-len("stream"))
	checkEqual(t, "the expression has no room", linkedModels().WidenStop(c) == c, true)

	sources := []order.ModelSource{{ID: "a"}}
	models := NewCatalog([]Entry{{Name: "old", Sources: sources}, {Name: strings.Repeat("a", correction.MaxValueBytes+1), Sources: sources}})
	c = parsed(t, "c-1", stop+`{"models":["old"]}`)
	checkEqual(t, "the other name is too long", models.WidenStop(c) == c, true)
}

func TestLink_EndsACircleOfFallbacksToTheSameModel(t *testing.T) {
	t.Parallel()
	sources := []order.ModelSource{{ID: "a"}}
	models := NewCatalog([]Entry{{Name: "a", Fallback: "b", Sources: sources}, {Name: "b", Fallback: "b", Sources: sources}})
	checkEqual(t, "the fallback", models["a"].Fallback, "")
}
