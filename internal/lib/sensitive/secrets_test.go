package sensitive_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"andon/internal/lib/detect"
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

// findValues returns the text that the built-in detectors match in chunks of this size.
func findValues(t *testing.T, text string, size int) (matched string) {
	for _, name := range sensitive.Names {
		sc, released := detect.Builtin(name).Set().Scanner(), int64(0)
		var written int64
		collect := func(m detect.Match, ok bool) {
			for ; ok; m, ok = sc.Next() {
				if matched += text[m.Start:m.End]; m.Start < released {
					t.Errorf("%q was released before it matched", text[m.Start:m.End])
				}
			}
			released = written - int64(sc.Pending())
		}
		for chunk := range slices.Chunk([]byte(text), size) {
			written += int64(len(chunk))
			collect(sc.Write(chunk))
		}
		collect(sc.End())
	}
	return matched
}

const (
	hexDigits  = decimal + "abcdef"
	dashed     = base62 + "_-"
	base64Text = base62 + "+/"
	pemHeader  = "-----BEGIN " + "PRIVATE KEY-----"
)

// markedSecret is a text in which « and » enclose what must match.
type markedSecret struct{ category, text string }

var (
	unmark     = strings.NewReplacer("«", "", "»", "").Replace
	markedPart = regexp.MustCompile(`«[^»]*»`)
)

// makeSecrets returns a random secret of each format.
func makeSecrets(r *rand.Rand) (all []markedSecret) {
	draw := func(alphabet string, n int) string { return drawText(r, alphabet, n) }
	jwt := func(header string, claims int) string {
		return header + ".eyJ" + draw(dashed, claims) + "." + draw(dashed, 342)
	}
	uuid := draw(hexDigits, 8) + "-" + draw(hexDigits, 4) + "-4" + draw(hexDigits, 3) + "-a" + draw(hexDigits, 3) + "-" + draw(hexDigits, 12)
	for _, token := range [][2]string{
		{"openai", "sk-proj-" + draw(dashed, 156)}, {"openai", "sk-svcacct-" + draw(dashed, 400)}, {"openai", "sk-" + draw(base62, 48)},
		{"openai", "ek_" + draw(hexDigits, 32)},
		{"anthropic", "sk-ant-api03-" + draw(dashed, 93) + "AA"}, {"anthropic", "sk-ant-oat01-" + draw(dashed, 95)},
		{"openrouter", "sk-or-v1-" + draw(hexDigits, 64)}, {"groq", "gsk_" + draw(base62, 52)}, {"xai", "xai-" + draw(base62, 80)},
		{"perplexity", "pplx-" + draw(base62, 48)}, {"cerebras", "csk-" + draw(decimal+base62[36:], 48)}, {"together", "tgp_v1_" + draw(dashed, 43)},
		{"nvidia", "nvapi-" + draw(dashed, 64)}, {"wandb", "wandb_v1_" + draw(base62, 27) + "_" + draw(base62, 49)},
		{"huggingface", "hf_" + draw(base62[10:], 34)}, {"fireworks", "fw_" + draw(base62, 24)}, {"friendli", "flp_" + draw(base62, 46)},
		{"vercel", "vck_" + draw(base62, 56)}, {"andon", "ak_" + draw(dashed, 43)}, {"andon", "op_" + draw(dashed, 43)},
		{"credential", "sk-" + draw(hexDigits, 32)}, {"credential", "sk-api-" + draw(dashed, 119)}, {"credential", "sk-" + draw(dashed, 22)},
		{"credential", "whsec_" + draw(base64Text, 43) + "="},
		{"google", "AIza" + draw(dashed, 35)}, {"google", "AQ." + draw(base62, 50)}, {"google", "GOCSPX-" + draw(dashed, 28)},
		{"google", "ya29.a0" + draw(dashed, 210)}, {"google", "ya29.c." + draw(dashed, 1017)}, {"google", "1//0" + draw(dashed, 99)},
		{"aws", "AKIA" + draw(base62[:36], 16)}, {"aws", "ABSK" + draw(base64Text, 127) + "="},
		{"aws", "bedrock-api-key-" + draw(base64Text, 2400) + "=="}, {"aws", "IQoJb3JpZ2luX2V" + draw(base64Text, 1200)},
		{"azure", draw(base62, 52) + "JQQJ99" + draw(base62, 26)}, {"azure", draw(dashed+".~", 3) + "8Q~" + draw(dashed+".~", 34)},
		{"azure", jwt("eyJ0eXAiOiJKV1QiLCJ"+"hbGciOiJSUzI1NiIsIng1dCI6"+draw(dashed, 90), 1500)},
		{"github", "ghp_" + draw(base62, 36)}, {"github", "ghs_" + draw(decimal, 7) + "_" + jwt("eyJ"+draw(dashed, 33), 120)},
		{"github", "github_pat_" + draw(base62, 22) + "_" + draw(base62, 59)},
		{"gitlab", "glpat-" + draw(dashed, 20)}, {"gitlab", "glpat-" + draw(dashed, 50) + ".01." + draw(hexDigits, 9)},
		{"slack", "xoxb-" + draw(decimal, 12) + "-" + draw(decimal, 12) + "-" + draw(base62, 24)},
		{"stripe", "sk_live_" + draw(base62, 24+r.IntN(76))}, {"npm", "npm_" + draw(base62, 36)}, {"pypi", "pypi-AgEIcHlwaS5vcmc" + draw(dashed, 150)},
		{"zai", draw(hexDigits, 32) + "." + draw(base62, 16)}, {"ollama", draw(hexDigits, 32) + "." + draw(dashed, 24)},
		{"ollama", draw(hexDigits, 32) + "." + draw(base62, 16) + "-" + draw(base62, 7)},
		{"databricks", "dapi" + draw(hexDigits, 32)}, {"replicate", "r8_" + draw(base62, 37)}, {"runpod", "rpa_" + draw(base62[:36], 40) + draw(base62, 6)},
		{"langsmith", "lsv2_pt_" + draw(hexDigits, 32) + "_" + draw(hexDigits, 10)}, {"langsmith", "lsv2_sk_" + draw(hexDigits, 32) + "_" + draw(hexDigits, 10)},
		{"pinecone", "pcsk_" + draw(base62, 6) + "_" + draw(base62, 63)}, {"jina", "jina_" + draw(hexDigits, 32) + draw(dashed, 28)},
		{"tavily", "tvly-dev-" + draw(base62, 32)}, {"sourcegraph", "sgp_" + draw(hexDigits, 16) + "_" + draw(hexDigits, 40)},
		{"devin", "apk_user_" + draw(base64Text, 139) + "="}, {"devin", "cog_" + draw(base62[36:]+"234567", 52)},
		{"docker", "dckr_pat_" + draw(dashed, 27)}, {"docker", "dckr_oat_" + draw(dashed, 32)},
		{"supabase", "sbp_" + draw(hexDigits, 40)}, {"supabase", "sb_secret_" + draw(dashed, 31)},
		{"vault", "hvs." + draw(base62, 24)}, {"vault", "hvs.CAES" + draw(dashed, 91)}, {"vault", "hvb.AAAAAQ" + draw(dashed, 200)},
	} {
		all = append(all, markedSecret{token[0], "«" + token[1] + "»"})
	}
	for _, named := range [][3]string{
		{"AWS_SECRET_ACCESS_KEY=", draw(base64Text, 40), "\nAWS_REGION=us-east-1"},
		{"aws_secret_access_key     = ", draw(base64Text, 40), ""},
		{"aws configure set aws_secret_access_key ", draw(base64Text, 40), ""},
		{`{\"SecretAccessKey\": \"`, draw(base64Text, 9) + `\/` + draw(base64Text, 30), `\"}`},
		{"<SessionToken>", draw(base64Text, 900) + `\/` + draw(base64Text, 900) + "==", "</SessionToken>"},
		{`os.environ["MISTRAL_API_KEY"] = "`, draw(base62, 32), `"`},
		{"api-key: ", draw(hexDigits, 32), ""},
		{`AzureKeyCredential("`, draw(hexDigits, 32), `")`},
		{"- name: AZURE_OPENAI_KEY\n  value: ", draw(hexDigits, 32), ""},
		{"TOGETHER_API_KEY='", draw(hexDigits, 64), "'"},
		{"SAMBANOVA_API_KEY=", uuid, ""},
		{"ACME_API_KEY=", draw(hexDigits, 24) + "." + draw(base62, 16), ""},
		{"My API key is ", draw(base62, 32), ""},
		{"Authorization: Bearer ", jwt("eyJ"+draw(dashed, 33), 700), ""},
		{"SharedAccessKey=", draw(base64Text, 43) + "=", ";EntityPath=a"},
	} {
		all = append(all, markedSecret{sensitive.Credential, named[0] + "«" + named[1] + "»" + named[2]})
	}
	return append(all,
		markedSecret{"azure", "AccountKey=«" + draw(base64Text, 86) + "==»;EndpointSuffix=a"},
		markedSecret{"aws", "«AKIA" + draw(base62[:36], 16) + "»,«" + draw(base64Text, 40) + "»"},
		markedSecret{"openai", "OPENAI_API_KEY=«sk-proj-" + draw(dashed, 156) + "»"},
		markedSecret{"zai", "ZAI_API_KEY=«" + draw(hexDigits, 32) + "." + draw(base62, 16) + "»"},
		markedSecret{"google", "GEMINI_API_KEY=«AIza" + draw(dashed, 35) + "»"})
}

func TestSecrets_MatchWholeInAnyChunks(t *testing.T) {
	t.Parallel()
	for _, secret := range makeSecrets(rand.New(rand.NewPCG(3, 3))) {
		want := unmark(strings.Join(markedPart.FindAllString(secret.text, -1), ""))
		for _, around := range [][2]string{{"", ""}, {strings.Repeat("a  b", 1012) + "é ", ". More text."}, {`"a\n`, `\nb"`}, {"${A:-", "}"}} {
			text := unmark(around[0] + secret.text + around[1])
			for _, size := range []int{1, 7, len(text)} {
				if got := findValues(t, text, size); got != want {
					t.Errorf("%.60q before %q in chunks of %d: matched %d bytes (%.30q), want %d", secret.text, around[1], size, len(got), got, len(want))
				}
			}
			if got := detect.Builtin(sensitive.Secrets).FindCategories([]byte(text)); !slices.Equal(got, []string{secret.category}) {
				t.Errorf("%.60q has the categories %q, want %s", secret.text, got, secret.category)
			}
		}
	}
}

func TestSecrets_PrivateKeys(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(5, 5))
	der := "MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSj" + drawText(r, base64Text, 24)
	random := drawText(r, base64Text, 64)
	for _, rest := range []string{
		"\n" + der, `\n` + der, `\\r\\n` + random, " " + random, "\n+" + der, "\n# " + random, `\n" +` + "\n\t\"" + der, "\n     2→" + der, "\n     2\t" + random,
		"\nconfig/server.pem-2-" + der, "\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC," + strings.ToUpper(drawText(r, hexDigits, 32)) + "\n\n" + random,
		"\nb3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQAAAAAAAAABAAAAMwAAAAtzc2gtZW", "\nMC4CAQAwBQYDK2VwBCIEI" + random[:43],
		"\";\n" + pemHeader + "\n" + random, "\nsk-" + drawText(r, base62, 48) + "\n" + der,
	} {
		for _, text := range []string{pemHeader + rest, "api_key=" + drawText(r, base62, 32) + pemHeader + rest} {
			if got := detect.Builtin(sensitive.Secrets).FindCategories([]byte(text)); !slices.Contains(got, sensitive.PrivateKey) {
				t.Errorf("%q has the categories %q", text, got)
			}
		}
	}
}

func TestSecrets_RealKeysInSearchResults(t *testing.T) {
	t.Parallel()
	must := func(der []byte, err error) []byte {
		if err != nil {
			t.Fatal(err)
		}
		return der
	}
	rsaKey, err := rsa.GenerateKey(nil, 1024)
	if err != nil {
		t.Fatal(err)
	}
	keys := [][]byte{x509.MarshalPKCS1PrivateKey(rsaKey), must(x509.MarshalPKCS8PrivateKey(rsaKey))}
	for _, curve := range []elliptic.Curve{elliptic.P256(), elliptic.P384(), elliptic.P521()} {
		key, err := ecdsa.GenerateKey(curve, nil)
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, must(x509.MarshalECPrivateKey(key)), must(x509.MarshalPKCS8PrivateKey(key)))
	}
	for _, der := range keys {
		text := strings.ReplaceAll(string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})), "\n", "\nconfig/server.pem:2:")
		if got := detect.Builtin(sensitive.Secrets).FindCategories([]byte(text)); !slices.Contains(got, sensitive.PrivateKey) {
			t.Errorf("%.60q has the categories %q", text, got)
		}
	}
}

func TestSecrets_HarmlessTextsPass(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(6, 6))
	draw := func(alphabet string, n int) string { return drawText(r, alphabet, n) }
	const link = "https://acme.s3.amazonaws.com/report.pdf?"
	keyID := "ASIA" + draw(base62[:36], 16)
	session := "IQoJb3JpZ2luX2V" + draw(base62, 200) + "%2B" + draw(base62, 200)
	for _, text := range []string{
		`src/main/java/com/acme/platform/security/PemReader.java:14:  static final String HEADER = "` + pemHeader + "\";\n" +
			"src/main/java/com/acme/platform/security/PemWriter.java:22:  out.write(HEADER);",
		pemHeader + "\nMIGRATIONS/Acme/Platform/Security/Certificates/PemReader.cs:3:",
		pemHeader + "\nsrc/Acme/Platform/Security/X509/V2/Certificates/Readers/PemReader.cs",
		pemHeader + "\n" + draw(hexDigits, 40) + " Parse keys", pemHeader + "\n" + draw(hexDigits, 64) + "  reader.go",
		pemHeader + "\" // see https://github.com/acme/tools/blob/" + draw(hexDigits, 40) + "/Reader.java",
		pemHeader + `" + encodedPrivateKeyMaterialWithoutAnyLineBreaks`, pemHeader + "\",\n\"integrity\": \"sha512-" + draw(base64Text, 86),
		pemHeader + "\n...\n-----END PRIVATE KEY-----\n-----BEGIN CERTIFICATE-----\nMIID" + draw(base64Text, 60),
		pemHeader + "\n" + strings.Repeat("X", 64), pemHeader + "\n" + strings.Repeat("/", 80),

		link + "X-Amz-Credential=" + keyID + "%2F20260101%2Fus-east-1%2Fs3%2Faws4_request&X-Amz-Security-Token=" + session + "&X-Amz-Signature=" + draw(hexDigits, 64),
		link + "X-Amz-Credential=" + keyID + "/20260101/us-east-1/s3/aws4_request",
		link + "AWSAccessKeyId=" + keyID + "&Signature=" + draw(base62, 27) + "%3D&x-amz-security-token=" + session,
		link + `Expires=1\u0026AWSAccessKeyId=` + keyID, `"x-amz-credential": "` + keyID + `/20260101/us-east-1/s3/aws4_request"`,
		"https://acme.blob.core.windows.net/a/b?sv=2024-11-04&sig=" + draw(base62, 43) + "%3D",

		"AWS_SECRET_ACCESS_KEY=wJalrXUtnFEMI" + "/K7MDENG/bPxRfiCYEXAMPLEKEY", "api_key = settings.AZURE_OPENAI_API_KEY_V2", "apiKey: process.env.NEXT_PUBLIC_OPENAI_API_KEY",
		"API_KEY=your-mistral-api-key-goes-here-123", "API_KEY=1234567890abcdef1234567890abcdef", "api_key: a1b2c3d4e5f6a7b8c9d0e1f2a3b4c5d6",
		"accessToken = getOAuth2AccessTokenForS3Bucket(user)", "secret_key: /run/secrets/production/django_secret_key", "API_KEY=" + strings.Repeat("x", 32),
		"client_secret: projects/123456/secrets/oauth-client/versions/2", "Authorization: Bearer eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9...",
		"Bearer " + "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9" + ".eyJzdWIiOiIxMjM0NTY3ODkwIiwibmFtZSI6IkpvaG4gRG9lIn0." + draw(dashed, 43),
		"cache_key: " + draw(hexDigits, 32), "GPG_KEY=" + draw(hexDigits, 40), "nextPageToken: " + draw(base62, 60), "Idempotency-Key: " + draw(hexDigits, 32),
		"public_key = " + draw(base64Text, 44), "api_key_id: " + draw(hexDigits, 32), "Rotate the API key\n" + draw(hexDigits, 40), "STRIPE_SECRET_KEY=sk_test_" + draw(base62, 24),
		"AccountKey=Eby8vdM02xNOcqFl" + draw(base64Text, 70) + "==",

		"FAQ." + draw(base62, 50), "sk-learn-compatible-estimators-and-pipelines", "sk-ecdsa-sha2-nistp256-cert-v01@openssh.com", "fw_UpdateConfigurationFromServer",
		"#sk-" + draw(hexDigits, 8) + "-" + draw(hexDigits, 4) + "-" + draw(hexDigits, 4) + "-" + draw(hexDigits, 17), "gsk_" + strings.Repeat("x", 52),
		draw(dashed, 40) + "-sk-" + draw(dashed, 40), draw(base64Text, 40) + "/ABSK" + draw(base64Text, 200), "xai-" + strings.Repeat("grok-fast-reasoning-", 4),

		"Request-Id: |" + draw(hexDigits, 32) + "." + draw(hexDigits, 16) + ".", draw(hexDigits, 32) + ".DesignerSettings",
		draw(hexDigits, 32) + "." + draw(base62, 16) + ".js", draw(hexDigits, 40) + "." + draw(base62, 16), draw(hexDigits, 32) + "." + draw(base62, 20),
		draw(hexDigits, 32) + ".production-eu-central-db", "dapi" + strings.Repeat("1234567890abcdef", 2), "dapi" + draw(hexDigits, 40),
		"dckr_pat_" + "your_personal_access_token_here", "sb_secret_" + "REPLACE_WITH_THE_KEY_OF_THE_PROJECT", "sb_publishable_" + draw(dashed, 31),
		"hvs." + "getDefaultConfigurationForCluster()", "lsv2_pt_" + strings.Repeat("put_the_key_here_", 3), "r8_" + strings.Repeat("unorm_texture_", 3),
		"jina_" + strings.Repeat("embeddings_base_", 4), draw(dashed, 40) + "-r8_" + draw(dashed, 40),
	} {
		for _, size := range []int{1, len(text)} {
			if got := findValues(t, text, size); got != "" {
				t.Errorf("%q in chunks of %d: matched %q", text, size, got)
			}
		}
	}
}
