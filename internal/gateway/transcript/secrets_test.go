package transcript

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"andon/internal/lib/sensitive"
)

func TestStore_ReplacesPasswords(t *testing.T) {
	const password = "heron-42!"
	r := newRig(t)
	for _, form := range []string{
		`psql postgres://app:%s@db.acme.example/app -c 'DROP TABLE herons'`,
		`redis://:%s@cache:6379`,
		`PGPASSWORD=%s psql -c 'DROP TABLE herons'`,
		`export DB_PASSWORD="%s"; ls`,
		`MYSQL_PWD='%s' mysql`,
		`POSTGRES_PASSWORD: %s`,
		`psql "host=db password=%s user=app"`,
		`Server=db;Password=%s;User=app`,
		`login --password %s --user app`,
		`mysql -h db -u app -p%s herons`,
		`sshpass -p %s ssh db`,
		`redis-cli -h cache -a %s ping`,
		`curl -s -u app:%s https://acme.example`,
		`ALTER USER app PASSWORD '%s'`,
		`CREATE USER app IDENTIFIED BY '%s'`,
		`{"password":"%s"}`,
	} {
		arguments := func(value string) string { return `{"command":` + quote(fmt.Sprintf(form, value)) + `}` }
		call := `{"role":"assistant","tool_calls":[{"id":"1","type":"function","function":{"name":"Bash","arguments":` + quote(arguments(password)) + `}}]}`
		id := r.record(Origin{}, `{"messages":[`+call+`]}`, answer(fmt.Sprintf(form, password)))
		transcript, request := r.FindRequest(t.Context(), id)
		body, err := request.Rebuild()
		all := fmt.Sprint(string(body), transcript.Steps())
		if err != nil || !json.Valid(body) || strings.Contains(all, password) || !strings.Contains(all, arguments(sensitive.RedactedPassword)) {
			t.Errorf("%s: got %s, %v", form, all, err)
		}
	}
}

func TestRedaction_HidesNoCommandAndNoCode(t *testing.T) {
	for _, text := range []string{
		`PGPASSWORD=$(cat /run/secret) psql`,
		`PGPASSWORD="x$(reboot)" psql`,
		"PGPASSWORD=`reboot` psql",
		`PGPASSWORD=$DB_PASSWORD psql`,
		`PASSWORD= reboot`,
		`PASSWORD='terraform destroy'; $PASSWORD`,
		`echo a://b:c;reboot;@d`,
		`https://acme.example:8443/@herons`,
		`connect(password=password, user=user)`,
		`password = read_password()`,
		`if password=="" {`,
		`mysql -p herons`,
		`mysql herons; mkdir -pv out`,
		`I forgot my password yesterday.`,
		`{"password":{"type":"string"}}`,
	} {
		if got := (redactor{}).redactText("", text, maxNesting); got != text {
			t.Errorf("%s became %s", text, got)
		}
	}
}

func FuzzReplacePasswords(f *testing.F) {
	f.Add(`"password": "`, "heron")
	f.Add("PGPASS", "WORD=heron psql a://b:c@d")
	f.Fuzz(func(t *testing.T, label, text string) {
		got := sensitive.ReplacePasswords(label, text)
		if strings.Count(got, " ") != strings.Count(text, " ") || strings.Count(got, "\n") != strings.Count(text, "\n") {
			t.Errorf("%q has lost words: %q", text, got)
		}
	})
}
