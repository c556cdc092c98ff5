package control

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestSameAs_OtherEntriesDoNotHideAModelsName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, tc := range []struct {
			direct     order.ModelNames
			name, want string
		}{
			{order.ModelNames{Name: "big-20260101"}, "big", "[big-20260101 big-aws]"},
			{order.ModelNames{Name: "direct", Aliases: []string{"big"}}, "big", "[big-aws direct]"},
			{order.ModelNames{Name: "direct", Aliases: []string{"big-20260101"}}, "big-20260101", "[big-aws direct]"},
			{order.ModelNames{Name: "direct", Aliases: []string{"big-20260101"}}, "direct", "[direct]"},
		} {
			w := newLongLeaseWorld(t)
			w.gate("gw-1", true).beatNames(tc.direct, order.ModelNames{Name: "big-aws", SameAs: "big", Current: "big-20260101"})
			var v api.Correction
			w.ok(201, "POST", "/corrections", strings.Replace(stopBigAtOnce, "big", tc.name, 1), &v)
			var refused []string
			for _, i := range v.Instead {
				refused = append(refused, i.Model)
			}
			if fmt.Sprint(refused) != tc.want {
				t.Errorf("a stop of %s beside %+v covers %v with %+v", tc.name, tc.direct, refused, v.Scope)
			}
		}
	})
}
