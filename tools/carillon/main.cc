#include "tools/carillon/command_line.h"
#include "tools/carillon/verbs/verbs.h"

int main(int argc, char** argv) {
  return carillon::RunCommandLine({argv + 1, argv + argc}, carillon::AddVerbs);
}
