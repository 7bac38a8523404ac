package payload

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// sizeQuantiles are the sizes in bytes at every tenth percentile, from the smallest to the largest.
var sizeQuantiles = []float64{900, 2900, 6100, 6700, 7300, 7700, 8400, 10100, 12700, 23000, 26000}

var words = strings.Fields(`account address amount approval balance batch billing bundle carrier catalog
	category channel charge checkout contact contract coupon courier credit currency customer customs deposit
	discount dispute document draft estimate export fee forecast freight gateway handling history import
	inventory invoice item journal label ledger license location manifest margin member merchant message method
	note notice offer order origin package pallet parcel partner payment payout period permit pickup plan policy
	price product profile purchase quantity quote rate receipt refund region report request reserve return review
	route schedule seller service session shelf shipment statement status stock summary supplier tariff tax terms
	ticket total tracking transfer unit usage variant vendor voucher warehouse warranty weight zone`)

// shape is the number of links and of other fields in one kind of object.
type shape struct{ links, scalars int }

var (
	person   = shape{links: 11, scalars: 6}
	resource = shape{links: 40, scalars: 34}
)

// Generate returns count JSON objects that resemble GitHub's webhooks in size,
// about 10 KB on average, and in how well they compress. Like those, they consist
// of a few kinds of nested objects, whose many links differ only in their ends.
func Generate(seed uint64, count int) [][]byte {
	random := rand.New(rand.NewPCG(seed, 0))
	values := make([][]byte, count)
	// Evenly spaced quantiles give every seed the same sizes, in another order.
	for i, rank := range random.Perm(count) {
		values[i] = newDocument(random, sizeAt((float64(rank)+0.5)/float64(count)))
	}
	return values
}

func sizeAt(quantile float64) int {
	position := quantile * float64(len(sizeQuantiles)-1)
	below := int(position)
	step := sizeQuantiles[below+1] - sizeQuantiles[below]
	return int(sizeQuantiles[below] + (position-float64(below))*step)
}

// document is a JSON object that takes fields until it has its size.
type document struct {
	random *rand.Rand
	size   int
	text   []byte
}

func newDocument(random *rand.Rand, size int) []byte {
	d := &document{random: random, size: size}
	d.printf(`{"action":"%s.updated"`, d.word())
	owner := d.word() + "-" + d.word()
	ownerSeed := random.Uint64()
	resourceSeed := random.Uint64()
	for n := 0; !d.full(); n++ {
		d.object(fmt.Sprint("actor_", n), person, owner, ownerSeed)
		d.printf(`,"comment_%d":"%s"`, n, d.sentence())
		d.object(fmt.Sprint("subject_", n), resource, owner+"/"+words[resourceSeed%uint64(len(words))], resourceSeed)
		d.object(fmt.Sprint("owner_", n), person, owner, ownerSeed)
	}
	d.printf("}")
	return d.text
}

func (d *document) full() bool { return len(d.text) >= d.size }

func (d *document) printf(format string, args ...any) { d.text = fmt.Appendf(d.text, format, args...) }

func (d *document) word() string { return pick(d.random) }

func pick(random *rand.Rand) string { return words[random.IntN(len(words))] }

func (d *document) sentence() string {
	parts := make([]string, 10+d.random.IntN(50))
	for i := range parts {
		parts[i] = d.word()
	}
	return strings.Join(parts, " ")
}

// object adds a field with an object. Objects with the same seed have the same keys.
func (d *document) object(name string, s shape, path string, seed uint64) {
	if d.full() {
		return
	}
	keys := rand.New(rand.NewPCG(seed, 0))
	order := keys.Perm(len(words))
	d.printf(`,"%s":{"id":%d,"token":"%x%x"`, name, d.random.Uint32(), d.random.Uint64(), d.random.Uint64())
	for i, w := range order[:s.links+s.scalars] {
		if d.full() {
			break
		}
		if i < s.links {
			d.printf(`,"%s_link":"https://api.shop.example/v2/%s/%[1]ss"`, words[w], path)
			continue
		}
		d.printf(`,"%s_%s":%s`, words[w], pick(keys), d.scalar(keys.IntN(10)))
	}
	d.printf("}")
}

// scalar returns a random value of one of ten kinds, most of which repeat often.
func (d *document) scalar(kind int) string {
	switch kind {
	case 0:
		return time.Unix(1_600_000_000+d.random.Int64N(1e7), 0).UTC().Format(`"` + time.RFC3339 + `"`)
	case 1, 2:
		return `"` + d.word() + `"`
	case 3, 4:
		return strconv.Itoa(d.random.IntN(20))
	case 5:
		return "null"
	default:
		return strconv.FormatBool(d.random.IntN(4) == 0)
	}
}
