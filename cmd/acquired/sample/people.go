package sample

import (
	"math/rand/v2"
	"strings"
)

// person is a full name, from which the login and the e-mail address are derived.
type person string

const (
	member   person = "Priya Nair"
	manager  person = "Elena Rossi"
	deputy   person = "Tom Becker"
	admin    person = "Sam Okafor"
	director person = "Ingrid Larsen"
)

const users = "/user/uni"

var withoutAccents = strings.NewReplacer("á", "a", "é", "e", "í", "i", "ö", "o", "ü", "u")

// login is the initial and the surname.
func (p person) login() string {
	first, last, _ := strings.Cut(withoutAccents.Replace(strings.ToLower(string(p))), " ")
	return first[:1] + last
}

func (p person) path() string  { return users + "/" + p.login() }
func (p person) email() string { return p.login() + "@example.org" }

// nameSource hands out people with distinct logins.
type nameSource struct {
	random *rand.Rand
	taken  map[string]bool
}

const (
	firstNames = "Aisha Ben Carmen Daniel Emil Fatima Greta Hugo Inés Jonas Keiko Lucas Maya Noah Olga Pedro Rania Sofia Tariq Uma Viktor Wen Yara Zoé"
	surnames   = "Ahmed Berg Costa Dubois Eriksen Fischer García Horváth Ito Jansen Kowalski Li Müller Novak Osei Petrov Quinn Reyes Singh Tanaka Usman Vega Weber Yilmaz"
)

func (s *nameSource) next() person {
	first, last := strings.Fields(firstNames), strings.Fields(surnames)
	for {
		p := person(first[s.random.IntN(len(first))] + " " + last[s.random.IntN(len(last))])
		if !s.taken[p.login()] {
			s.taken[p.login()] = true
			return p
		}
	}
}
