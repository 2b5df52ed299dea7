package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// A topic lists the usual words for a task, and the commands that perform it.
type topic struct {
	words    string
	commands []string
}

var topics = []topic{
	{"quota limit", []string{"quota set", "quota list"}},
	{"cap caps student course", []string{"project cap set", "project cap list"}},
	{"budget spending", []string{"budget set", "budget list"}},
	{"payer", []string{"project payer set", "project payer list"}},
	{"user adduser useradd workload principal service-account", []string{"identity create", "identity list"}},
	{"group team member tenant", []string{"project create", "project member", "acl grant"}},
	{"role", []string{"acl grant", "acl revoke", "project role"}},
	{"permission policy rule rbac access", []string{"acl clause", "acl grant", "acl explain"}},
	{"login signin auth sso", []string{"login"}},
	{"oidc openid oauth oauth2", []string{"identity source put", "identity client put"}},
	{"mail email e-mail smtp webhook notification", []string{"notify put-mail", "notify put-webhook", "identity set-contact"}},
	{"file upload download storage", []string{"drive put", "drive get", "drive ls"}},
	{"ldap active-directory saml federation idp", []string{"identity source"}},
	{"logout signout logoff", []string{"logout", "identity revoke"}},
	{"2fa mfa totp otp two-factor passwd", []string{"identity password"}},
	{"token", []string{"identity login", "identity access-key", "identity inspect"}},
	{"api-key apikey", []string{"identity access-key"}},
	{"s3 bucket dataset sts minio", []string{"drive lend", "drive place", "drive store"}},
	{"unlock", []string{"identity enable"}},
	{"award core-hours allocation", []string{"allocation grant", "allocation list"}},
	{"refund credit undo", []string{"usage void", "usage write-off", "ledger refund"}},
	{"bill billing cost", []string{"usage bills", "usage report"}},
	{"price pricing rate plan tariff", []string{"price list", "price set"}},
	{"pay deposit fund", []string{"ledger transfer"}},
	{"reserve reservation", []string{"ledger hold", "claim place"}},
	{"resource", []string{"resource create", "resource list"}},
	{"sbatch sacct sacctmgr sbank allowance connector", []string{"slurm run", "slurm balance"}},
	{"queue", []string{"job create-queue", "job queues"}},
	{"fairshare fair-share", []string{"job set-share"}},
	{"backup", []string{"cluster snapshot save"}},
	{"restore", []string{"cluster snapshot restore"}},
	{"status", []string{"cluster status"}},
	{"node health", []string{"cluster status", "cluster doctor"}},
	{"server serve start daemon", []string{"agent"}},
	{"config profile", []string{"context"}},
}

// topicCommands returns the commands for a word of a topic, in the singular or the plural.
func topicCommands(root *cobra.Command, word string) (paths []string) {
	word = strings.ToLower(word)
	for _, t := range topics {
		if !slices.ContainsFunc(strings.Fields(t.words), func(w string) bool { return word == w || word == w+"s" }) {
			continue
		}
		paths = append(paths, existingCommands(root, t.commands)...)
	}
	return paths
}

// guesses are the words that people try after one noun, which topics and synonyms do not cover.
var guesses = []topic{
	{"allocation create add new give award", []string{"allocation grant"}},
	{"allocation increase raise top-up topup reduce decrease set", []string{"allocation change"}},
	{"allocation rm remove delete end revoke", []string{"allocation cancel"}},
	{"allocation request ask", []string{"request make"}},
	{"allocation balance left status", []string{"allocation list"}},
	{"allocation import load", []string{"project import"}},
	{"project add-member add-user adduser", []string{"project member add"}},
	{"project remove-member remove-user", []string{"project member rm"}},
	{"project balance left", []string{"allocation list"}},
	{"project usage", []string{"usage report", "usage statement"}},
	{"project load", []string{"project import"}},
	{"request create new add submit", []string{"request make"}},
	{"request accept grant", []string{"request approve"}},
	{"request reject decline refuse", []string{"request deny"}},
	{"request cancel rm delete", []string{"request withdraw"}},
	{"job status", []string{"job show", "job list", "slurm jobs"}},
	{"job run start", []string{"job submit"}},
	{"job kill stop", []string{"job cancel"}},
	{"budget rm remove delete create add change", []string{"budget set"}},
	{"quota create add change increase", []string{"quota set"}},
	{"price create add change", []string{"price set"}},
}

// guessedCommands returns the commands for a word after a noun.
func guessedCommands(noun *cobra.Command, word string) []string {
	for _, guess := range guesses {
		name, words, _ := strings.Cut(guess.words, " ")
		if noun.CommandPath() == "acquired "+name && slices.Contains(strings.Fields(words), word) {
			return existingCommands(noun.Root(), guess.commands)
		}
	}
	return nil
}

func existingCommands(root *cobra.Command, commands []string) (paths []string) {
	for _, command := range commands {
		if found, rest, err := root.Find(strings.Fields(command)); err == nil && len(rest) == 0 {
			paths = append(paths, found.CommandPath())
		}
	}
	return paths
}

// synonyms are the words that people try for a verb.
var synonyms = [][]string{
	{"rm", "remove", "delete"},
	{"list", "ls"},
	{"show", "get", "describe", "info"},
	{"create", "add", "new"},
	{"change", "update", "edit"},
}

// suggestForSynonyms makes the synonyms of a verb lead to it.
func suggestForSynonyms(verb *cobra.Command) {
	for _, words := range synonyms {
		if slices.Contains(words, verb.Name()) {
			verb.SuggestFor = append(verb.SuggestFor, words...)
		}
	}
}
