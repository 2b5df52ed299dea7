package connector

import "strings"

// This file reserves money for doubted jobs, whose refusal by Slurm does not prove that they need more. Slurm keeps
// the old reason of a heterogeneous job, and can show the reason of a partition or QOS that the funds do not cover
// while the job waits for nodes in another. Doubling the headroom until the reason changes would take all funds.

// isDoubted reports whether Slurm can show limitReason although a headroom of most would pay for the job.
func (j *job) isDoubted(most int64) bool {
	isHeterogeneous := strings.Contains(j.shownID, "+")
	return isHeterogeneous || j.hasRuledOutCosts || j.highestCost() > most
}

// roomForDoubted returns the headroom for a gate's doubted jobs, given the present one and the most that the funds allow.
// A job that Slurm refuses gets twice its highest affordable cost. In case that is too little, the headroom doubles in
// each round of the uncapped turn, and then falls back. A job keeps the headroom with which Slurm has accepted it.
func (s *sizing) roomForDoubted(g *gate, present, most int64) int64 {
	last := g.doubled
	g.doubled = make(map[string]int64)
	room := g.own() + g.ahead
	var refused []*pendingJob
	var mostDoubled int64
	for _, j := range g.doubted {
		doubled, wasRefused := last[j.id]
		isRefused := j.reason == limitReason && present >= g.own()
		switch {
		case isRefused && s.turn.percent == uncappedTurn:
			doubled = 2 * min(present, j.elsewhere)
		case isRefused:
			doubled = 0
			refused = append(refused, j)
		case !wasRefused:
			continue
		}
		g.doubled[j.id] = doubled
		mostDoubled = max(mostDoubled, doubled)
		twice := 2 * wholeMinutes(j.highestCostWithin(most))
		room = add(room, max(0, twice-j.minuteCost()))
	}
	hasAllUntilTurn := isNearly(present, room-g.ahead)
	for _, j := range refused {
		if hasAllUntilTurn && !isNearly(present, min(most, j.elsewhere)) {
			j.waitsForTurn = true
		}
	}
	if len(g.doubled) == 0 {
		return 0
	}
	return min(max(room, mostDoubled), most)
}
