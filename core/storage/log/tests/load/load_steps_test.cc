#include "core/storage/log/load/load_steps.h"

#include <gtest/gtest.h>

namespace ottla {
namespace {

TEST(LoadSteps, come_in_order_and_wait_for_whatever_else_uses_the_files) {
  const struct {
    LoadFacts facts;
    LoadStep step;
  } rows[] = {
      {{.is_loading = true, .has_intent = true, .needs_redo = true, .needs_read = true}, LoadStep::redo},
      {{.is_loading = true, .has_intent = true, .needs_read = true}, LoadStep::apply_intent},
      {{.is_loading = true, .needs_read = true}, LoadStep::read},
      {{.is_loading = true}, LoadStep::finish_load},
      // A restart makes the copies needless, but it must not overwrite an open intent.
      {{.is_loading = true, .needs_restart = true, .needs_redo = true}, LoadStep::announce_restart},
      {{.is_loading = true, .has_intent = true, .needs_restart = true}, LoadStep::apply_intent},
      // A truncation lets the queued replacements finish first.
      {{.is_loading = true, .is_replacing = true, .needs_read = true}, LoadStep::announce_replacement},
      {{.is_replacing = true, .has_intent = true}, LoadStep::apply_replacement},
      {{.is_replacing = true, .is_replaced = true}, LoadStep::finish_replacement},
      // A failed log only writes its copies, and a dormant one does nothing.
      {{.has_failed = true, .has_intent = true, .needs_restart = true, .needs_redo = true}, LoadStep::redo},
      {{.has_failed = true, .has_intent = true, .needs_read = true}, LoadStep::wait},
      {{.has_intent = true, .needs_redo = true, .needs_read = true}, LoadStep::wait},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(testing::Message() << "row " << &row - rows);
    const auto step_while = [&](bool LoadFacts::* fact) {
      LoadFacts facts = row.facts;
      facts.*fact = true;
      return next_load_step(facts);
    };
    EXPECT_EQ(next_load_step(row.facts), row.step);
    for (const auto fact : {&LoadFacts::has_job, &LoadFacts::awaits_journal, &LoadFacts::is_sealing})
      EXPECT_EQ(step_while(fact), LoadStep::wait);
    const bool is_load = row.facts.is_loading && !row.facts.is_replacing;
    for (const auto fact : {&LoadFacts::is_syncing, &LoadFacts::is_compacting})
      EXPECT_EQ(step_while(fact), is_load ? LoadStep::wait : row.step);
  }
}

}  // namespace
}  // namespace ottla
