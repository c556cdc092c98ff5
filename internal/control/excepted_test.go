package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/lib/testx/bubble"
)

func TestExceptionsThatSpareNobodyOrAll(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = nil })
		w.gate("gw-1", true).beatNames(bigNames...)
		stop := func(scope, except string) string {
			return `{"kind":"stop","params":{"level":"L3"},"fallback":"none","scope":` + scope + `,"except":` + except + `,"reason":"r"}`
		}
		block := func(params, scope, except string) string {
			return `{"kind":"access","params":{` + params + `},"scope":` + scope + `,"except":` + except + `,"reason":"r"}`
		}
		disable := func(scope, except string) string {
			return `{"kind":"capability","params":{"disable":["tools"]},"scope":` + scope + `,"except":` + except + `,"reason":"r"}`
		}
		const none, both = "", ". To exempt all of them, use --except "
		for body, want := range map[string]string{
			disable(`{"orgs":["acme"]}`, `{"tools":["calc"]}`):                                                                       none,
			disable(`{"all":true}`, `{"tools":["calc"]}`):                                                                            none,
			disable(`{"tools":["shell"]}`, `{"tools":["calc"]}`):                                                                     none,
			disable(`{"orgs":["acme"]}`, `{"use_cases":["legal"]}`):                                                                  none,
			stop(`{"models":["big"]}`, `{"use_cases":["legal"]}`):                                                                    none,
			stop(`{"models":["big"]}`, `{"models":["big-med"]}`):                                                                     none, // is derived from big
			stop(`{"models":["big"]}`, `{"versions":["big-1"]}`):                                                                     none,
			block(`"mode":"allow_only"`, `{"orgs":["acme"]}`, `{"orgs":["globex"]}`):                                                 none,
			block(`"mode":"block","linked":["device"]`, `{"orgs":["acme"]}`, `{"orgs":["globex"]}`):                                  none, // the exception may matter for linked accounts
			stop(`{"orgs":["acme"]}`, `{"orgs":["acme"]}`):                                                                           "matches_nobody except",
			stop(`{"ips":["10.1.0.0/16"]}`, `{"ips":["10.0.0.0/8"]}`):                                                                "matches_nobody except",
			stop(`{"models":["big"]}`, `{"tools":["calc"]}`):                                                                         "spares_nobody except.tools",
			stop(`{"models":["big"],"orgs":["beta"]}`, `{"orgs":["clinic"]}`):                                                        "spares_nobody except.orgs: The correction applies only to org beta, so the exception for clinic has no effect" + both + "org=clinic,beta or",
			stop(`{"orgs":["beta","acme"]}`, `{"orgs":["clinic","acme"]}`):                                                           "spares_nobody except.orgs: The correction applies only to org beta, acme, so the exception for clinic",
			stop(`{"users":["u-1"]}`, `{"tiers":["gold"],"or":[{"users":["u-2"]}]}`):                                                 "spares_nobody except.or[0].users: The correction applies only to user u-1, so the exception for u-2",
			stop(`{"models":["big"]}`, `{"models":["mid"]}`):                                                                         "spares_nobody except.models",
			stop(`{"models":["big-med"]}`, `{"models":["big"]}`):                                                                     "spares_nobody except.models",
			stop(`{"versions":["big-1"]}`, `{"versions":["big-2"]}`):                                                                 "spares_nobody except.versions",
			stop(`{"surfaces":["api"]}`, `{"surfaces":["chat"]}`):                                                                    "spares_nobody except.surfaces",
			stop(`{"keys":["k-1"]}`, `{"keys":["k-2"]}`):                                                                             "spares_nobody except.keys",
			stop(`{"tiers":["gold"]}`, `{"tiers":["free"]}`):                                                                         "spares_nobody except.tiers",
			stop(`{"ips":["10.0.0.0/8"]}`, `{"ips":["11.0.0.1"]}`):                                                                   "spares_nobody except.ips",
			stop(`{"countries":["DE"]}`, `{"countries":["FR"]}`):                                                                     "spares_nobody except.countries",
			stop(`{"attributes":["plan=free"]}`, `{"attributes":["plan=gold"]}`):                                                     "spares_nobody except.attributes: The correction applies only to attribute plan=free, so the exception for plan=gold has no effect" + both + "attribute=plan=gold --except attribute=plan=free",
			stop(`{"attributes":["plan=free"]}`, `{"attributes":["region=eu"]}`):                                                     none,
			stop(`{"use_cases":["legal"]}`, `{"use_cases":["medical"]}`):                                                             "spares_nobody except.use_cases: The correction applies only to use case legal, so the exception for medical has no effect" + both + "use-case=medical,legal",
			`{"kind":"use","params":{"use_case":"legal"},"scope":{"all":true},"except":{"use_cases":["medical"]},"reason":"r"}`:      "spares_nobody except.use_cases",
			`{"kind":"use","params":{"use_case":"legal"},"scope":{"all":true},"except":{"use_cases":["legal/advice"]},"reason":"r"}`: none,
		} {
			for path, status := range map[string]int{"/corrections": 201, "/corrections/preview": 200} {
				var v struct {
					Warnings []api.Warning `json:"warnings"`
				}
				w.ok(status, "POST", path, acceptScope(body), &v)
				var got []string
				for _, x := range v.Warnings {
					if x.IsMistake() || x.Code == "reaches_nobody" || x.Code == "spares_nobody" {
						got = append(got, x.Code+" "+x.Field+": "+x.Detail)
					}
				}
				if said := strings.Join(got, "\n"); len(got) > 1 || (said == "") != (want == "") || !strings.HasPrefix(said, want) {
					t.Errorf("%s %s\n got %s\nwant %s", path, body, said, want)
				}
			}
		}
	})
}
