package order

import (
	"strings"
	"testing"
)

func TestSecretsAreFoundWhereverTheyStand(t *testing.T) {
	const secret = "ak_Q7dkX2mZp0Rk3vTnB8sLw1YcHf6Jg9Ua4EeOi5NqSxM"
	name := func(s string) string {
		if s == secret {
			return "k-3"
		}
		return HiddenSecret
	}
	for in, want := range map[string]string{
		secret: "k-3",
		`{"keys":["` + secret + `","k-1"],"reason":"found\n` + secret + `."}`: `{"keys":["k-3","k-1"],"reason":"found\nk-3."}`,
		`key == "` + secret[:30] + `"`:                                        `key == "ak_…"`,
		"ak_ak_bench k-1 ak_short":                                            "ak_ak_bench k-1 ak_short",
		"break_GLASS_of_the_year_2026, ak_a_name_in_small_letters":            "break_GLASS_of_the_year_2026, ak_a_name_in_small_letters",
	} {
		if got := ReplaceSecrets(in, name); got != want {
			t.Errorf("%s\ngot  %s\nwant %s", in, got, want)
		}
	}
}

func TestHideSecrets_Boundaries(t *testing.T) {
	t.Parallel()
	const shortest = "ak_Mbcdefghijklmnopq"
	for text, want := range map[string]string{
		shortest:               "ak_…",
		shortest[:19]:          shortest[:19],
		"ak_Abcdefghijklmnopq": "ak_…",
		"ak_Zbcdefghijklmnopq": "ak_…",
		"ak_0123456789_abcdef": "ak_0123456789_abcdef",
		shortest + "azAZ09-_":  "ak_…",
		"key-" + shortest:      "key-ak_…",
		"n" + shortest:         "n" + shortest,
		"an" + shortest:        "an" + shortest,
		`\n` + shortest:        `\nak_…`,
		`\t` + shortest:        `\tak_…`,
		`\x` + shortest:        `\x` + shortest,
	} {
		expectEqual(t, text, HideSecrets(text), want)
	}
	for _, end := range strings.Split("@[`{/:", "") {
		expectEqual(t, "before "+end, HideSecrets(shortest+end), "ak_…"+end)
	}
}
