package experiment

import "math"

// fiveSigma is the probability of a result more than five standard deviations above the mean. A run checks about forty
// rates, so that one run in 40,000 is outside of a range by chance.
const fiveSigma = 2.87e-7

// rangeOf returns the numbers of successes in n draws that chance allows. Each side beyond them has a probability below
// fiveSigma. It uses the exact binomial distribution, because few successes are not normally distributed.
func rangeOf(n int, rate float64) [2]int {
	return likelyRange(float64(n)*rate, n, func(k int) float64 { return atLeast(n, k, rate) }, func(k int) float64 { return atMost(n, k, rate) })
}

// rangeUntil returns the same for draws that continue until there are n failures.
func rangeUntil(n int, rate float64) [2]int {
	return likelyRange(float64(n)*rate/(1-rate), 10*n+100,
		func(k int) float64 { return atLeast(n+k-1, k, rate) }, func(k int) float64 { return atMost(n+k, k, rate) })
}

// likelyRange widens a range around the mean as long as the next number is likely enough. above and below return the
// probability of k or more, and of k or fewer.
func likelyRange(mean float64, most int, above, below func(k int) float64) [2]int {
	low, high := int(mean), int(math.Ceil(mean))
	for low > 0 && below(low-1) >= fiveSigma {
		low--
	}
	for high < most && above(high+1) >= fiveSigma {
		high++
	}
	return [2]int{low, high}
}

// atLeast returns the probability of k successes or more in n draws. k must be above the mean, where the terms get
// smaller.
func atLeast(n, k int, rate float64) float64 {
	sum := 0.0
	for i := k; i <= n; i++ {
		one := binomial(n, i, rate)
		if sum += one; one < sum*1e-9 || one == 0 {
			break
		}
	}
	return sum
}

// atMost returns the probability of k successes or fewer in n draws. k must be below the mean.
func atMost(n, k int, rate float64) float64 { return atLeast(n, n-k, 1-rate) }

// binomial returns the probability of exactly k successes in n draws.
func binomial(n, k int, rate float64) float64 {
	if rate <= 0 || rate >= 1 {
		if float64(k) == float64(n)*rate {
			return 1
		}
		return 0
	}
	choose, _ := math.Lgamma(float64(n + 1))
	a, _ := math.Lgamma(float64(k + 1))
	b, _ := math.Lgamma(float64(n - k + 1))
	return math.Exp(choose - a - b + float64(k)*math.Log(rate) + float64(n-k)*math.Log1p(-rate))
}
