package sensitive_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"andon/internal/lib/detect"
	"andon/internal/lib/publicdata"
	"andon/internal/lib/sensitive"
)

// The benchmarks read real text: 500 answers to users' prompts. The literals are parts of
// other prompts that begin at a word, so that the text has many long beginnings of them.

func lines(b testing.TB, name string, each func(line []byte)) {
	f, err := os.Open(publicdata.Path(b, "arena-hard/"+name))
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	in := bufio.NewScanner(f)
	in.Buffer(nil, 16<<20)
	for in.Scan() {
		each(in.Bytes())
	}
	if in.Err() != nil {
		b.Fatal(in.Err())
	}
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

func TestBuiltin_ChecksEachMatch(t *testing.T) {
	t.Parallel()
	key, card := sensitive.MakeExample(sensitive.Secrets), sensitive.MakeExample(sensitive.PersonalData)
	texts := []string{ // Brackets mark what must match.
		"[" + key + "],[" + key + "]", `\n[` + key + "]", "x" + key, key + "9", key[:13] + "EXAMPLE", "ghp_" + strings.Repeat("abcd", 9),
		"sk-proj-" + base62 + "-EXAMPLE", "task-proj-" + base62, "sk_test_" + base62, `strip("-----BEGIN ` + `PRIVATE KEY-----")`,
		"[" + card + "] 123", "12 [" + card + "] 12/28", card + " 1111", "2024 " + card, "7,[4111111111111111],8", "[3782-822463-10005].",
		"4111111111111112", "0.4111111111111111", "94111111111111111", "id4111111111111111", "1111111111111117", "卡号[4111111111111111]。",
		"[GB82 WEST 1234 5698 7654 32] [BE68 5390 0754 7034] BIC", "GB83WEST12345698765432", "GB82WEST123456987654321",
		"[123-45-6789]", "123-45-6789-1", "000-45-6789", "123456789",
	}
	for _, v := range makeValues(rand.New(rand.NewPCG(1, 1))) {
		texts = append(texts, "["+v[1]+"]", strings.Repeat("é ", 1363)+"["+v[1]+"]. More text.")
	}
	unbracket := strings.NewReplacer("[", "", "]", "").Replace
	for _, text := range texts {
		want := unbracket(strings.Join(regexp.MustCompile(`\[[^]]*]`).FindAllString(text, -1), ""))
		for _, size := range []int{1, 7, len(text)} {
			if got := findValues(t, unbracket(text), size); got != want {
				t.Errorf("%.80q in chunks of %d: matched %q, want %q", text, size, got, want)
			}
		}
	}
}

func TestBuiltin_RecallAndFalseAlarms(t *testing.T) {
	t.Parallel()
	var texts []string
	for _, name := range []string{"v0.1__question", "v2.0__question", "v0.1__model_answer__gpt-4-0613"} {
		lines(t, "arena-hard-"+name+".jsonl", func(line []byte) {
			var row struct {
				Prompt   string
				Messages []struct{ Content any }
			}
			if err := json.Unmarshal(line, &row); err != nil {
				t.Fatal(err)
			}
			if n := len(row.Messages); n > 0 {
				row.Prompt = row.Messages[n-1].Content.(map[string]any)["answer"].(string)
			}
			texts = append(texts, row.Prompt)
		})
	}
	find := func(text string) []string {
		return append(detect.Builtin(sensitive.Secrets).FindCategories([]byte(text)), detect.Builtin(sensitive.PersonalData).FindCategories([]byte(text))...)
	}
	r := rand.New(rand.NewPCG(2, 2))
	var alarms, planted, found, cards int
	for _, text := range texts {
		alarms += len(find(text))
	}
	for range 100 {
		values := makeValues(r)
		for _, secret := range makeSecrets(r) {
			values = append(values, [2]string{secret.category, unmark(secret.text)})
		}
		for _, v := range values {
			text := texts[r.IntN(len(texts))]
			words := strings.Split(text[:min(len(text), 500)], " ")
			planted++
			if slices.Contains(find(strings.Join(slices.Insert(words, r.IntN(len(words)+1), v[1]), " ")), v[0]) {
				found++
			} else {
				t.Logf("missed a value of the category %s that begins with %.24q", v[0], v[1])
			}
		}
	}
	for range 20_000 {
		cards += len(find(fmt.Sprintf("%016d", r.Int64N(1e16))))
	}
	t.Logf("found %d of %d values; %d false alarms in %d texts; %d of 20000 random numbers are cards", found, planted, alarms, len(texts), cards)
	if found < planted*998/1000 || alarms != 0 || cards > 600 {
		t.Fail()
	}
}
