package config

import "fmt"

// warnOfPricesPerToken warns of prices that were probably copied from a list with prices per token.
func (k *checker) warnOfPricesPerToken() {
	for i, m := range k.c.Gateway.Models {
		if m.Price.Parse().LooksPerToken() {
			k.fail(fmt.Sprintf("gateway.models[%d].price", i), "this looks like the price of one token, but Andon expects US dollars per million tokens, "+
				"so a spend limit would allow a million times its amount. Write 3 for a price of 0.000003 per token")
		}
	}
}
