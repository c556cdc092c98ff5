package integration

import (
	"encoding/json/v2"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

var customerSeeds = flag.Int("customer-seeds", 4, "how many seeds the test of two customers plays")

// twoCustomers plays one seed. Both customers have the same users, sessions and prompts. One of them acts and is acted
// on, and nothing may change for the other.
type twoCustomers struct {
	*customerSite
	random *rand.Rand

	actor, bystander       string // organizations
	actorKey, bystanderKey string
	conversations          map[string]customerReply // the bystander's latest response, by user
}

var sharedUsers = []string{"user-1", "user-2", "user-3"}

// bystandersSecret is in every conversation of the bystander.
const bystandersSecret = "nightjar"

func TestTwoCustomers(t *testing.T) {
	t.Parallel()
	for seed := 1; seed <= *customerSeeds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) { playTwoCustomers(t, uint64(seed)) })
		})
	}
}

func playTwoCustomers(t *testing.T, seed uint64) {
	p := &twoCustomers{customerSite: startCustomerSite(t, ""), random: rand.New(rand.NewPCG(seed, 0)), conversations: map[string]customerReply{}}
	orgs := []string{"acme", "globex"}
	p.actor = orgs[seed%2]
	p.bystander = orgs[1-seed%2]
	p.actorKey = p.CreateKey(p.actor)
	p.bystanderKey = p.CreateKey(p.bystander)
	verifyIdentity(t, p.Installation)
	p.run("incidents create reading")
	for _, user := range sharedUsers {
		p.conversations[user] = p.respond(p.bystanderKey, user, bystandersSecret, "")
	}
	steps := p.listSteps()
	for _, i := range p.random.Perm(len(steps))[:8] {
		user := sharedUsers[p.random.IntN(len(sharedUsers))]
		p.expectNoLeak(p.respond(p.actorKey, user, "hello", "")) // Andon knows the namesake again, also after an erasure.
		records := p.readBystandersRecords()
		t.Logf("%s: %s", user, steps[i].name)
		steps[i].play(user)
		if after := p.readBystandersRecords(); after != records && !steps[i].losesDisk {
			t.Fatalf("the records of %s have changed from\n%s\nto\n%s", p.bystander, records, after)
		}
		p.continueBystandersConversations()
	}
}

type customerStep struct {
	name      string
	losesDisk bool
	play      func(user string)
}

func (p *twoCustomers) listSteps() []customerStep {
	command := func(format string) customerStep {
		return customerStep{name: format, play: func(user string) {
			replacer := strings.NewReplacer("USER", user, "SESSION", nameSession(user), "ORG", p.actor)
			p.run(replacer.Replace(format) + " --reason test")
		}}
	}
	return []customerStep{
		{name: "use the other's objects", play: func(user string) {
			for _, use := range storedUses {
				p.expectNoLeak(use.send(p.customerSite, p.actorKey, p.conversations[user]))
			}
		}},
		{name: "provoke an error", play: func(string) {
			p.expectNoLeak(p.respond(p.actorKey, "", waysToQuoteKey[p.random.IntN(len(waysToQuoteKey))], ""))
		}},
		{name: "use up a limit for every user", play: p.useUpLimit},
		command("block user=USER org=ORG"),
		command("stop --session SESSION --org ORG"),
		command("ledger retention erase-user USER --org ORG"),
		{name: "block without an organization", play: func(user string) { p.expectRefusal("block user=" + user + " --reason test") }},
		{name: "erase without an organization", play: func(user string) {
			p.expectRefusal("ledger retention erase-user " + user + " --reason test")
		}},
		{name: "block a spreadsheet", play: p.blockSpreadsheet},
		{name: "replace a gateway", losesDisk: true, play: func(string) { p.ReplaceGateway(p.ListGateways()[0]) }},
		{name: "restart the control plane", play: func(string) {
			p.RestartControl()
			time.Sleep(time.Minute)
			stepUp(p.t, p.Installation)
		}},
	}
}

// useUpLimit lets a user of the actor exceed a limit that applies to each user of both customers.
func (p *twoCustomers) useUpLimit(user string) {
	p.run("limit --all --requests 12/1h --per user --reason test")
	for range 30 {
		p.expectNoLeak(p.respond(p.actorKey, user, "hello", ""))
	}
}

// blockSpreadsheet blocks a list that has a user of the actor, and another user of the bystander.
func (p *twoCustomers) blockSpreadsheet(user string) {
	file := filepath.Join(p.t.TempDir(), "users.csv")
	table := fmt.Sprintf("user_id,org,reason\n%s,%s,spam\nuser-9,%s,spam\n", user, p.actor, p.bystander)
	must(p.t, os.WriteFile(file, []byte(table), 0o600))
	runCommand(p.t, p.Installation, "callers", "lists", "load", "spam", file, "--dimension", "users", "--reason", "test")
	p.run("block --list spam --reason test")
	if got := p.respond(p.actorKey, user, "hello", ""); got.status == http.StatusOK {
		p.t.Errorf("the listed user %s was served", user)
	}
}

func (p *twoCustomers) expectNoLeak(got customerReply) {
	p.t.Helper()
	if strings.Contains(got.text, bystandersSecret) || strings.Contains(got.text, "all-customers") {
		p.t.Fatalf("%s got:\n%s", p.actor, got.text)
	}
}

func (p *twoCustomers) continueBystandersConversations() {
	p.t.Helper()
	for _, user := range sharedUsers {
		members := fmt.Sprintf(`,"stream":%t,"previous_response_id":%q`, p.random.IntN(2) == 0, p.conversations[user].findID("resp"))
		got := p.respond(p.bystanderKey, user, "", members)
		if got.status != http.StatusOK || !strings.Contains(got.text, bystandersSecret) {
			p.t.Fatalf("%s of %s got %d:\n%s", user, p.bystander, got.status, got.text)
		}
		p.conversations[user] = got
	}
}

// readBystandersRecords returns the bystander's requests and the size of its transcripts, once gateways have had the
// time to erase something.
func (p *twoCustomers) readBystandersRecords() string {
	p.t.Helper()
	time.Sleep(12 * time.Second)
	var list api.RequestList
	must(p.t, json.Unmarshal([]byte(p.run("requests list --limit 100 -o json --org "+p.bystander)), &list))
	var records strings.Builder
	for _, r := range list.Requests {
		fmt.Fprintln(&records, r.ID, r.User, r.Session, r.ProviderID)
	}
	for _, user := range sharedUsers {
		command := "agents show " + nameSession(user) + " --transcript --org " + p.bystander + " --incident i-1 --reason test -o json"
		transcript, _ := p.RunCommand(strings.Fields(command)...) // It fails if a replaced gateway has left a gap.
		if !strings.Contains(transcript, `"steps"`) {
			p.t.Fatalf("andon %s:\n%s", command, transcript)
		}
		fmt.Fprintln(&records, user, "has the secret in", strings.Count(transcript, bystandersSecret), "steps")
	}
	return records.String()
}
