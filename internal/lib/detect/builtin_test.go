package detect

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"andon/internal/lib/sensitive"
)

const (
	decimal = "0123456789"
	base62  = decimal + "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
)

func drawText(r *rand.Rand, alphabet string, n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = alphabet[r.IntN(len(alphabet))]
	}
	return string(b)
}

// makeValues returns a private key and a value of each category of personal data. makeSecrets has the other secrets.
func makeValues(r *rand.Rand) [][2]string {
	draw := func(alphabet string, n int) string { return drawText(r, alphabet, n) }
	group := func(s string) string {
		return strings.TrimSpace(regexp.MustCompile(`....`).ReplaceAllString(s, "$0"+[]string{"", " "}[r.IntN(2)]))
	}
	card, sum := []string{"41", "52", "65"}[r.IntN(3)]+draw(decimal, 13), 0
	for i, c := range card {
		sum += int([]string{"0246813579", decimal}[i%2][c-'0'] - '0')
	}
	account := draw(decimal, 18)
	n, _ := new(big.Int).SetString(account+"131400", 10)
	return [][2]string{
		{"private-key", "-----BEGIN RSA " + "PRIVATE KEY-----\n" + draw(base62+"+/", 64)},
		{"card", group(card + strconv.Itoa((10-sum%10)%10))},
		{"iban", group(fmt.Sprintf("DE%02d%s", 98-n.Mod(n, big.NewInt(97)).Int64(), account))},
		{"ssn", fmt.Sprintf("%03d-%02d-%04d", 1+r.IntN(665), 1+r.IntN(99), 1+r.IntN(9999))},
	}
}

func TestFold_NegatedClassExcludesAllForms(t *testing.T) {
	t.Parallel()
	for class, want := range map[string]string{`[^&]`: "kＫ1 é", `[^k\d]`: "&＆ é", `\S`: "&＆kＫ1é", `\W`: "&＆ é", `[＆]`: "&＆"} {
		set, err := Compile(Spec{Regexps: []string{"<" + class + ">"}, Fold: true})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range "&＆kＫ1 é" {
			if _, got := set.Scanner().Write([]byte("<" + string(r) + "> and more")); got != strings.ContainsRune(want, r) {
				t.Errorf("%s matches %q: %v", class, r, got)
			}
		}
	}
}

func BenchmarkBuiltin(b *testing.B) {
	text := prose(b)
	for _, name := range sensitive.Names {
		b.Run(name, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				Builtin(name).FindCategories(text[i%(len(text)/4096)*4096:][:4096])
			}
		})
	}
}
