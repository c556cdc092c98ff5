package control

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestSameAs_StopReachesOtherSpellingsAndOlderGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		former := &correction.FormerName{Model: "v3.2", BaseVersion: "v3.2-latest"}
		renamed := order.ModelNames{Name: "aws", SameAs: "deepseek-v3.2", BaseVersion: "deepseek-v3.2-latest", Former: former}
		older := order.ModelNames{Name: "aws", SameAs: "v3.2", BaseVersion: "v3.2-latest"}
		router := order.ModelNames{Name: "router", Aliases: []string{"deepseek-ai/DeepSeek-V3.2"}}
		for _, tc := range []struct {
			gateways   []order.ModelNames
			name, want string
		}{
			{[]order.ModelNames{renamed}, "deepseek-v3.2", "[deepseek-v3.2]"},
			{[]order.ModelNames{renamed}, "DeepSeek-V3.2", "[deepseek-v3.2]"},
			{[]order.ModelNames{renamed}, "v3.2", "[v3.2]"},
			{[]order.ModelNames{older, renamed}, "deepseek-v3.2", "[deepseek-v3.2 aws]"},
			{[]order.ModelNames{renamed, router}, "deepseek-v3.2", "[deepseek-v3.2 router]"},
			{[]order.ModelNames{router}, "deepseek-v3.2", "[router]"},
		} {
			w := newLongLeaseWorld(t)
			for i, names := range tc.gateways {
				w.gate(fmt.Sprint("gw-", i), true).beatNames(names)
			}
			var v api.Correction
			w.ok(201, "POST", "/corrections", strings.Replace(stopBigAtOnce, "big", tc.name, 1), &v)
			if fmt.Sprint(v.Scope.Models) != tc.want || len(v.Instead) == 0 {
				t.Errorf("a stop of %s among %+v has the scope %v and affects %+v", tc.name, tc.gateways, v.Scope.Models, v.Instead)
			}
		}
	})
}
