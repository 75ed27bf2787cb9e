#include "tools/carillon/output/typing_advice.h"

#include <gtest/gtest.h>

#include "base/text/spelling.h"

namespace carillon {
namespace {

CommandNode CommandTree() {
  CommandNode read{.name = "read", .description = "Print events"};
  read.options = {{.names = {"--from"}, .takes_value = true},
                  {.names = {"--type"}, .takes_value = true},
                  {.names = {"-n", "--limit"}, .takes_value = true}};
  CommandNode load{.name = "load"};
  load.arguments = {{.name = "FILE", .description = "inputs, or -", .required = true}};
  CommandNode tenant{.name = "tenant", .needs_command = true};
  tenant.commands = {{.name = "list"}, {.name = "create"}, {.name = "remove"}};
  CommandNode ring{.name = "ring", .needs_command = true};
  ring.commands = {{.name = "status"}, {.name = "leave"}};
  CommandNode root{.name = "carillon", .commands = {read, load, tenant, ring}};
  root.options = {{.names = {"--bucket"}, .takes_value = true}, {.names = {"-h", "--help"}}};
  return root;
}

std::string Advice(const std::vector<std::string>& arguments) {
  return AdviseOnTyping(CommandTree(), arguments).value_or("none");
}

TEST(TypingAdviceTest, ReplacesCommonSpellingsOfCommandsAndFlags) {
  using Words = std::vector<std::string>;
  EXPECT_EQ(WithOwnSpellings(CommandTree(), {"--bucket", "status", "status", "-h"}),
            Words({"--bucket", "status", "ring", "status", "-h"}));
  EXPECT_EQ(WithOwnSpellings(CommandTree(), {"ring", "show"}), Words({"ring", "status"}));
  EXPECT_EQ(WithOwnSpellings(CommandTree(), {"read", "--since=-1h", "--since", "--since"}),
            Words({"read", "--from=-1h", "--from", "--since"}));
}

TEST(TypingAdviceTest, ReplacesNoValueAndNoWordWithoutASynonym) {
  using Words = std::vector<std::string>;
  for (const Words& words :
       {Words{"load", "status"}, Words{"read", "--type", "--since"}, Words{"read", "--", "--since"},
        Words{"tenant", "status"}, Words{"load", "--since", "1h"}}) {
    EXPECT_EQ(WithOwnSpellings(CommandTree(), words), words);
  }
}

TEST(TypingAdviceTest, NamesTheVerbThatWasMeant) {
  EXPECT_EQ(Advice({"tenants", "list"}),
            "no command 'tenants': did you mean tenant?"
            " Commands: read, load, tenant, ring");
  EXPECT_EQ(Advice({"tenant", "ls"}),
            "tenant has no command 'ls': did you mean list? Commands: list, create, remove");
  EXPECT_EQ(Advice({"tenant", "delete", "shop"}),
            "tenant has no command 'delete': did you mean remove? Commands: list, create, "
            "remove");
  EXPECT_EQ(Advice({"ring", "leaf", "d"}),
            "ring has no command 'leaf': did you mean leave? Commands: status, leave");
  EXPECT_EQ(Advice({"status"}),
            "no command 'status': did you mean ring status? Commands: read, load, tenant, "
            "ring");
  EXPECT_EQ(Advice({"ring", "sta"}),
            "ring has no command 'sta': did you mean status? Commands: status, leave");
  EXPECT_EQ(Advice({"ring", "xyzzy"}), "ring has no command 'xyzzy'. Commands: status, leave");
}

TEST(TypingAdviceTest, NamesTheFirstWordThatHasNoPlace) {
  EXPECT_EQ(Advice({"read", "--start", "1h"}), "read has no flag --start: did you mean --from?");
  EXPECT_EQ(Advice({"read", "--tpye=web", "--since", "1h"}),
            "read has no flag --tpye: did you mean --type?");
  EXPECT_EQ(Advice({"read", "--quiet"}), "read has no flag --quiet");
  EXPECT_EQ(Advice({"read", "--bucket", "b", "-n5", "web", "app"}),
            "read: unexpected argument 'web'");
  EXPECT_EQ(Advice({"--type", "web", "read"}),
            "no flag --type: put it after the command, as in read --type");
}

TEST(TypingAdviceTest, SaysWhatIsMissing) {
  EXPECT_EQ(Advice({"load"}), "load needs FILE: inputs, or -");
  EXPECT_EQ(Advice({"tenant"}), "tenant needs a command: list, create, remove");
}

TEST(TypingAdviceTest, HasNothingToSayOfWordsInTheirPlace) {
  EXPECT_EQ(Advice({"read", "--from", "--since", "--limit=abc", "--help"}), "none");
  EXPECT_EQ(Advice({"load", "--", "--file"}), "none");
}

TEST(TypingAdviceTest, FindsAnotherSpellingButNotAnotherWord) {
  EXPECT_EQ(NearestSpelling("app", {"WEB", "APP"}), "APP");
  EXPECT_EQ(NearestSpelling("web", {"webb", "WEB"}), "WEB");
  EXPECT_EQ(NearestSpelling("acess", {"access", "error"}), "access");
  EXPECT_EQ(NearestSpelling("app", {"WEB", "SYS"}), std::nullopt);
  EXPECT_EQ(NearestSpelling("a", {"b"}), std::nullopt);
  EXPECT_EQ(NearestSpelling("--", {"--from"}), std::nullopt);
}

}  // namespace
}  // namespace carillon
