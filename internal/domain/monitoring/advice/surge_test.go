package advice

import (
	"testing"

	"andon/order"
)

func TestFindNovelty(t *testing.T) {
	application := order.Origin{Model: "small", Network: "10.1.0.0/16", User: order.VerifiedUser, Earlier: 100, Recent: 50, RecentTokens: 5000}
	claiming := application
	claiming.User = order.ClaimedUser
	young := application
	young.Earlier = 3
	thief := func(model, network string, user order.UserKind) order.Origin {
		return order.Origin{Model: model, Network: network, User: user, Recent: 20, RecentTokens: 1e6}
	}
	for name, c := range map[string]struct {
		origins []order.Origin
		traits  int
		want    string
	}{
		"a model":           {[]order.Origin{application, thief("large", "10.1.0.0/16", order.VerifiedUser)}, 1, "andon block --model large --key k-1"},
		"a network":         {[]order.Origin{application, thief("small", "203.0.0.0/16", order.VerifiedUser)}, 1, "andon block --key k-1 --ip 203.0.0.0/16"},
		"no user":           {[]order.Origin{application, thief("small", "10.1.0.0/16", order.NoUser)}, 1, `andon block --key k-1 --when 'user == ""'`},
		"claimed users":     {[]order.Origin{claiming, thief("small", "10.1.0.0/16", order.NoUser)}, 1, ""},
		"nothing":           {[]order.Origin{application, thief("small", "10.1.0.0/16", order.VerifiedUser)}, 0, ""},
		"too little past":   {[]order.Origin{young, thief("large", "10.1.0.0/16", order.VerifiedUser)}, 0, ""},
		"half of it is old": {[]order.Origin{application, thief("small", "", order.VerifiedUser), thief("large", "", order.VerifiedUser)}, 0, ""},
	} {
		novelty := FindNovelty("k-1", c.origins, false)
		got := ""
		if novelty.Scope != nil {
			got = novelty.SuggestBlock().Action.Command()
		}
		if got != c.want || len(novelty.Traits) != c.traits {
			t.Errorf("%s: the traits are %q and the block %q, want %d traits and %q", name, novelty.Traits, got, c.traits, c.want)
		}
	}
}
